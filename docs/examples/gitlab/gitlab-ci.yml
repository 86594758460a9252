# All submissions of a course on four machines. In a private project of the staff: this workspace at its root, the submissions in
# the folder submissions, one folder each, and policy.toml. Goes to .gitlab-ci.yml. LAB_HIDDEN_SEEDS is a masked variable that is not expanded: numbers with commas
# between them.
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
    # Also when a submission could not be graded.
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
  artifacts:
    when: always
    paths:
      - grades/graded
    reports:
      junit: grades/graded/*/junit.xml

summary:
  stage: summary
  when: always
  # What is graded stays as it is; what is missing is graded here.
  script:
    - target/debug/lab grade-all submissions --out grades --policy policy.toml --lab 2
  artifacts:
    when: always
    paths:
      - grades
