//! Finds conditionally compiled items, and modules that have a file of their own.

use std::ops::Range;

use syn::{
    Attribute, File, Item,
    spanned::Spanned,
    visit::{self, Visit},
};

/// A module with a file of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Module {
    pub(crate) name: String,
}

/// Returns whether this is a `cfg` that requires one of `conditions`, alone or inside `all(…)`.
pub(crate) fn is_cfg_requiring_one_of(attribute: &Attribute, conditions: &[&str]) -> bool {
    let tokens = match &attribute.meta {
        syn::Meta::List(list) if list.path.is_ident("cfg") => list.tokens.to_string(),
        _ => return false,
    };
    let mut required = tokens.split([' ', ',', '(', ')', '=']);
    !tokens.contains("any")
        && !tokens.contains("not")
        && required.any(|word| conditions.contains(&word))
}

/// Collects the items of a file that have an attribute that `is_gate` accepts, such as
/// `#[cfg(test)]`.
pub(crate) struct GatedItemCollector<'a> {
    is_gate: &'a dyn Fn(&Attribute) -> bool,
    /// Each item, with its module if it declares one whose code is in another file.
    pub(crate) items: Vec<(Range<usize>, Option<Module>)>,
}

impl<'a> GatedItemCollector<'a> {
    pub(crate) fn find_in_file(file: &File, is_gate: &'a dyn Fn(&Attribute) -> bool) -> Self {
        let mut gated = GatedItemCollector { is_gate, items: Vec::new() };
        gated.visit_file(file);
        gated
    }
}

impl<'ast> Visit<'ast> for GatedItemCollector<'_> {
    fn visit_item(&mut self, item: &'ast Item) {
        if attributes_of(item).iter().any(self.is_gate) {
            self.items.push((item.span().byte_range(), module_of(item)));
        } else {
            visit::visit_item(self, item);
        }
    }
}

/// Returns the module that `item` declares, if its code is in another file.
pub(crate) fn module_of(item: &Item) -> Option<Module> {
    let Item::Mod(module) = item else { return None };
    // Older submissions use `#[path]`, which moves the code away from the module's usual files.
    let is_moved = module.attrs.iter().any(|attribute| attribute.path().is_ident("path"));
    (module.content.is_none() && !is_moved).then(|| Module { name: module.ident.to_string() })
}

fn attributes_of(item: &Item) -> &[Attribute] {
    match item {
        Item::Const(item) => &item.attrs,
        Item::Enum(item) => &item.attrs,
        Item::Fn(item) => &item.attrs,
        Item::Impl(item) => &item.attrs,
        Item::Mod(item) => &item.attrs,
        Item::Static(item) => &item.attrs,
        Item::Struct(item) => &item.attrs,
        Item::Use(item) => &item.attrs,
        _ => &[],
    }
}
