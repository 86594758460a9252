//! Removes Cargo features from source code: both the code that needs them and every `cfg` that
//! tests them.

use std::path::{Path, PathBuf};

use proc_macro2::TokenStream;
use quote::ToTokens;
use syn::{
    Attribute, Meta, Token,
    parse::{Parse, Parser},
    punctuated::Punctuated,
    spanned::Spanned,
    visit::{self, Visit},
};

use crate::{
    Error,
    edits::Edits,
    modules::{Module, module_of},
    workspace::{self, Files},
};

/// Removes the code that needs one of `features` from all files below a folder.
/// [`TEST_PSEUDO_FEATURE`] also counts as a feature.
pub(crate) fn remove_feature_gated_code(
    files: &mut Files,
    folder: &Path,
    features: &[&str],
) -> Result<(), Error> {
    let is_source =
        |path: &&PathBuf| path.starts_with(folder) && path.extension().is_some_and(|e| e == "rs");
    for path in files.keys().filter(is_source).cloned().collect::<Vec<_>>() {
        // The file may already have been removed with its module.
        let Some(bytes) = files.get(&path) else { continue };
        let (text, modules) = without_features(&String::from_utf8_lossy(bytes), features)
            .map_err(|error| Error::Invalid(path.clone(), error.to_string()))?;
        files.insert(path.clone(), text.into());
        modules.iter().for_each(|module| workspace::remove_module(files, &path, module));
    }
    Ok(())
}

/// A name that can be passed to [`remove_feature_gated_code`] like a feature, to remove the code
/// under `#[cfg(test)]`.
pub(crate) const TEST_PSEUDO_FEATURE: &str = "test";

/// Returns the text without the code that needs one of `features`, and the modules whose
/// declarations were removed.
fn without_features(text: &str, features: &[&str]) -> syn::Result<(String, Vec<Module>)> {
    let text =
        if features.contains(&TEST_PSEUDO_FEATURE) { before_final_tests(text) } else { text };
    let is_mentioned = |feature: &&str| match *feature {
        TEST_PSEUDO_FEATURE => {
            text.lines().any(|line| line.contains("cfg") && line.contains("test"))
        }
        _ => text.contains(&format!("feature = {feature:?}")),
    };
    if !features.iter().any(is_mentioned) {
        return Ok((text.to_owned(), Vec::new()));
    }
    let file = syn::parse_file(text)?;
    let mut remover = FeatureRemover { features, edits: Edits::new(text), modules: Vec::new() };
    remover.visit_file(&file);
    Ok((collapse_empty_blocks(&remover.edits.apply()), remover.modules))
}

/// Returns the text without a module `tests` at its end. Most files then need no parsing, which is
/// slow.
fn before_final_tests(text: &str) -> &str {
    match text.split_once("\n#[cfg(test)]\nmod tests {\n") {
        Some((code, tests))
            if code.ends_with('\n')
                && tests.split_once("\n}\n").is_some_and(|(_, rest)| rest.is_empty()) =>
        {
            code
        }
        _ => text,
    }
}

/// Collapses blocks that have become empty, as rustfmt does.
fn collapse_empty_blocks(text: &str) -> String {
    let mut closed = String::with_capacity(text.len());
    for line in text.lines() {
        if line.trim_start().starts_with('}') && closed.ends_with("{\n") {
            closed.pop();
            closed += line.trim_start();
        } else {
            closed += line;
        }
        closed.push('\n');
    }
    closed
}

/// Visits a file and removes the code that needs one of `features`.
struct FeatureRemover<'a> {
    features: &'a [&'a str],
    edits: Edits<'a>,
    modules: Vec<Module>,
}

impl FeatureRemover<'_> {
    /// If `node` needs one of the features, removes it and returns true, so that the caller can
    /// skip its children. Otherwise removes only its `cfg` attributes that are now always true, and
    /// returns false.
    fn remove_if_disabled(&mut self, node: &(impl ToTokens + Spanned)) -> bool {
        for attribute in outer_attributes(node.to_token_stream()) {
            match self.evaluate_cfg(&attribute) {
                Some(false) => {
                    self.edits.remove_lines(node.span().byte_range());
                    return true;
                }
                Some(true) => self.edits.remove_lines(attribute.span().byte_range()),
                None => {}
            }
        }
        false
    }

    /// Evaluates a `cfg` attribute with the features off. Returns `None` for other attributes, and
    /// for conditions that depend on something else.
    fn evaluate_cfg(&self, attribute: &Attribute) -> Option<bool> {
        let Meta::List(list) = &attribute.meta else { return None };
        list.path.is_ident("cfg").then(|| self.evaluate(&list.parse_args().ok()?)).flatten()
    }

    /// Evaluates a condition with the features off. Returns `None` if it depends on something else.
    fn evaluate(&self, condition: &Meta) -> Option<bool> {
        match condition {
            Meta::Path(path) if path.is_ident(TEST_PSEUDO_FEATURE) => {
                self.features.contains(&TEST_PSEUDO_FEATURE).then_some(false)
            }
            Meta::NameValue(pair) if pair.path.is_ident("feature") => {
                let name = pair.value.to_token_stream().to_string();
                self.features.iter().any(|feature| name == format!("{feature:?}")).then_some(false)
            }
            Meta::List(list) => {
                let parts = Punctuated::<Meta, Token![,]>::parse_terminated;
                let parts = list.parse_args_with(parts).ok()?;
                let values: Vec<_> = parts.iter().map(|part| self.evaluate(part)).collect();
                let decided = |by: bool| values.contains(&Some(by)).then_some(by);
                let unanimous =
                    |of: bool| values.iter().all(|value| *value == Some(of)).then_some(of);
                if list.path.is_ident("not") {
                    values.first().copied().flatten().map(|value| !value)
                } else if list.path.is_ident("any") {
                    decided(true).or(unanimous(false))
                } else {
                    decided(false).or(unanimous(true))
                }
            }
            _ => None,
        }
    }
}

/// Parses the outer attributes at the start of any syntax node.
fn outer_attributes(tokens: TokenStream) -> Vec<Attribute> {
    let parser = |input: syn::parse::ParseStream<'_>| {
        let attributes = input.call(Attribute::parse_outer)?;
        TokenStream::parse(input)?;
        Ok(attributes)
    };
    parser.parse2(tokens).unwrap_or_default()
}

/// Defines a visitor method for each kind of node that can have an attribute.
macro_rules! visits {
    ($($visit:ident $node:ident)*) => {
        $(fn $visit(&mut self, node: &'ast syn::$node) {
            if !self.remove_if_disabled(node) {
                visit::$visit(self, node);
            }
        })*
    };
}

impl<'ast> Visit<'ast> for FeatureRemover<'_> {
    visits! {
        visit_arm Arm
        visit_field Field
        visit_field_pat FieldPat
        visit_field_value FieldValue
        visit_impl_item ImplItem
        visit_trait_item TraitItem
        visit_variant Variant
    }

    fn visit_stmt(&mut self, node: &'ast syn::Stmt) {
        // `visit_item` handles statements that are items.
        if matches!(node, syn::Stmt::Item(_)) || !self.remove_if_disabled(node) {
            visit::visit_stmt(self, node);
        }
    }

    fn visit_item(&mut self, node: &'ast syn::Item) {
        if self.remove_if_disabled(node) {
            self.modules.extend(module_of(node));
        } else {
            visit::visit_item(self, node);
        }
    }

    fn visit_macro(&mut self, node: &'ast syn::Macro) {
        if node.path.is_ident("cfg")
            && let Some(value) =
                node.parse_body().ok().and_then(|condition| self.evaluate(&condition))
        {
            self.edits.replace(node.span().byte_range(), value.to_string());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_that_needs_a_feature_is_removed() {
        let text = r#"
struct Store {
    bytes: Vec<u8>,
    /// On a disk.
    #[cfg(feature = "disk")]
    disk: Disk,
}

impl Store {
    #[cfg(all(test, feature = "disk"))]
    fn look(&self) {}

    fn save(&self) -> bool {
        #[cfg(feature = "disk")]
        if self.disk.is_full() {
            return false;
        }
        #[cfg(not(feature = "disk"))]
        self.count();
        self.wait();
        match self.kind {
            #[cfg(any(feature = "disk", feature = "faults"))]
            Kind::Disk => cfg!(feature = "disk"),
            Kind::Memory => cfg!(feature = "disk"),
        }
    }

    fn wait(&self) {
        #[cfg(feature = "disk")]
        self.disk.wait();
    }
}
"#;
        let expected = r#"
struct Store {
    bytes: Vec<u8>,
}

impl Store {
    fn save(&self) -> bool {
        self.count();
        self.wait();
        match self.kind {
            Kind::Memory => false,
        }
    }

    fn wait(&self) {}
}
"#;
        assert_eq!(without_features(text, &["disk", "faults"]).expect("valid Rust").0, expected);
    }
}
