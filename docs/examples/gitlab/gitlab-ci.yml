# Grades all submissions on four machines. Save it as .gitlab-ci.yml in a private staff project.
# That project has this workspace at its root, policy.toml, and a folder `submissions` with one
# folder per submission. Set LAB_HIDDEN_SEEDS to a comma-separated list of numbers, as a masked
# variable without expansion. The sandbox needs runners with Landlock and Linux 5.19 or later. On
# other runners, `grade-all` refuses to grade. If you trust the code, add --allow-missing-sandbox.
stages:
  - grade
  - summary

default:
  image: rust:1.95.0-bookworm
  cache:
    key:
      files:
        - Cargo.lock
    paths:
      - .cargo-home
      - target
      - cache/
    # Keep the results even if a submission could not be graded.
    when: always
  before_script:
    - cargo build --locked --workspace --bins

variables:
  CARGO_HOME: $CI_PROJECT_DIR/.cargo-home

grade:
  stage: grade
  parallel: 4
  timeout: 6h
  script:
    - >
      target/debug/lab grade-all submissions --out grades --cache cache
      --policy policy.toml --lab 2 --shard "$CI_NODE_INDEX/$CI_NODE_TOTAL"
  # The files junit.xml are not declared as reports, because GitLab would merge the tests of all
  # students, which have the same names.
  artifacts:
    when: always
    paths:
      - grades/graded

summary:
  stage: summary
  when: always
  # Keeps the existing grades, and grades any submission that is missing.
  script:
    - target/debug/lab grade-all submissions --out grades --policy policy.toml --lab 2
  artifacts:
    when: always
    paths:
      - grades
