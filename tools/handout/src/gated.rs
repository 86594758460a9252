//! Finds conditionally compiled items, such as those that exist only for tests.

use std::ops::Range;

use syn::{
    Attribute, File, Item, Lit,
    spanned::Spanned,
    visit::{self, Visit},
};

/// A module with a file of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Module {
    pub(super) name: String,
    /// The value of its `#[path = "…"]` attribute, if it has one.
    pub(super) path: Option<String>,
}

/// Returns whether this is a `cfg` that requires one of `words`, alone or inside `all(…)`.
pub(super) fn is_cfg(attribute: &Attribute, words: &[&str]) -> bool {
    let tokens = match &attribute.meta {
        syn::Meta::List(list) if list.path.is_ident("cfg") => list.tokens.to_string(),
        _ => return false,
    };
    let mut asked = tokens.split([' ', ',', '(', ')', '=']);
    !tokens.contains("any") && !tokens.contains("not") && asked.any(|word| words.contains(&word))
}

/// Collects the items that have a matching attribute.
pub(super) struct Gated<'a> {
    is_gone: &'a dyn Fn(&Attribute) -> bool,
    pub(super) items: Vec<Range<usize>>,
    /// Modules among them whose text is in another file.
    pub(super) modules: Vec<Module>,
}

impl<'a> Gated<'a> {
    pub(super) fn of(file: &File, is_gone: &'a dyn Fn(&Attribute) -> bool) -> Self {
        let mut gated = Gated { is_gone, items: Vec::new(), modules: Vec::new() };
        gated.visit_file(file);
        gated
    }

    /// Records `node` if it is to be removed, and returns whether it is.
    fn takes(&mut self, attributes: &[Attribute], node: &impl Spanned) -> bool {
        let is_gone = attributes.iter().any(self.is_gone);
        if is_gone {
            self.items.push(node.span().byte_range());
        }
        is_gone
    }
}

impl<'ast> Visit<'ast> for Gated<'_> {
    fn visit_item(&mut self, item: &'ast Item) {
        if !self.takes(attributes_of(item), item) {
            return visit::visit_item(self, item);
        }
        self.modules.extend(module_of(item));
    }
}

/// The module that is declared here, if its text is in another file.
pub(super) fn module_of(item: &Item) -> Option<Module> {
    let Item::Mod(module) = item else { return None };
    let path = module.attrs.iter().find_map(path_of);
    module.content.is_none().then(|| Module { name: module.ident.to_string(), path })
}

fn path_of(attribute: &Attribute) -> Option<String> {
    let syn::Meta::NameValue(pair) = &attribute.meta else { return None };
    match &pair.value {
        syn::Expr::Lit(syn::ExprLit { lit: Lit::Str(path), .. }) if pair.path.is_ident("path") => {
            Some(path.value())
        }
        _ => None,
    }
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
