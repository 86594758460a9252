use super::*;

const HEADER: Header = Header { job: 7, map: 1, reduce: 2 };

fn write_intermediate_file(groups: &[(&str, &[&str])]) -> tempfile::NamedTempFile {
    let groups: Vec<(&str, Values)> =
        groups.iter().map(|(key, values)| (*key, values.iter().copied().collect())).collect();
    let groups: Vec<Group<'_>> = groups.iter().map(|(key, values)| (*key, values)).collect();
    let mut file = tempfile::NamedTempFile::new().unwrap();
    let bytes = write(file.as_file_mut(), HEADER, &groups).unwrap();
    assert_eq!(bytes, file.path().metadata().unwrap().len());
    file
}

fn merge_files(files: &[&tempfile::NamedTempFile]) -> Result<Vec<(String, Vec<String>)>> {
    let readers =
        files.iter().map(|file| Reader::open(file.path(), HEADER)).collect::<Result<_>>()?;
    let mut all = Vec::new();
    merge(readers, |key, values| {
        all.push((key.to_owned(), values.sorted().into_iter().map(str::to_owned).collect()));
        Ok(())
    })?;
    Ok(all)
}

/// Builds one expected element of the result of `merge_files`: a key and its values.
fn key_with_values(key: &str, values: &[&str]) -> (String, Vec<String>) {
    (key.to_owned(), values.iter().copied().map(str::to_owned).collect())
}

/// A job started by an earlier release can be resumed. The test compares the tags with those that
/// the release wrote.
#[test]
fn file_tags_are_unchanged() {
    let tags = [super::HEADER, BLOCK].map(|tag| u32::from_le_bytes(tag.bytes()));
    assert_eq!(tags, [0x2958_1fe6, 0x7135_d853]);
}

#[test]
fn any_text_is_read_back_unchanged() {
    let first = write_intermediate_file(&[
        ("", &["empty key"]),
        ("a b", &["x\ny"]),
        ("naïve\n", &["", "日本"]),
    ]);
    let second = write_intermediate_file(&[("a b", &["z"]), ("zz", &[""])]);
    let expected = [
        key_with_values("", &["empty key"]),
        key_with_values("a b", &["x\ny", "z"]),
        key_with_values("naïve\n", &["", "日本"]),
        key_with_values("zz", &[""]),
    ];
    assert_eq!(merge_files(&[&first, &second]).unwrap(), expected);
}

#[test]
fn a_key_may_have_many_long_values_and_files_may_be_empty() {
    // Together these values are too large for a single block.
    let value = "v".repeat(30_000);
    let values = vec![value.as_str(); 10];
    let large = write_intermediate_file(&[("a", &["1"]), ("k", &values)]);
    let empty = write_intermediate_file(&[]);
    assert_eq!(
        merge_files(&[&empty, &large, &empty]).unwrap(),
        [key_with_values("a", &["1"]), key_with_values("k", &values)]
    );
}

/// Records whose key and value are both empty are written and read back like any others.
#[test]
fn records_without_text_are_records() {
    assert_eq!(
        merge_files(&[&write_intermediate_file(&[("", &["", ""])])]).unwrap(),
        [key_with_values("", &["", ""])]
    );
}

#[test]
fn a_failed_write_is_an_error() {
    // The data fits in any buffer, so only the final write can fail.
    let values = Values::from_iter(["1"]);
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut read_only = File::open(file.path()).unwrap();
    assert!(write(&mut read_only, HEADER, &[("a", &values)]).is_err());
}

#[test]
fn foreign_and_damaged_files_are_refused() {
    let good = write_intermediate_file(&[("a", &["1", "2"])]);
    let other = Header { job: 8, ..HEADER };
    assert!(
        Reader::open(good.path(), other).is_err(),
        "a file of another job was accepted as this job's file"
    );
    let bytes = std::fs::read(good.path()).unwrap();
    for length in 0..bytes.len() {
        let cut = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(cut.path(), &bytes[..length]).unwrap();
        assert!(merge_files(&[&cut]).is_err(), "a file truncated to {length} bytes was accepted");
    }
}
