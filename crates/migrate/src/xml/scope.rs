//! The namespace declarations in scope. The resolver of quick-xml limits their number and refuses
//! some that streams accept.

use std::collections::HashMap;

pub(super) struct Scope {
    /// For each prefix, the depth and the namespace of its declarations. The innermost is the
    /// last.
    bindings: HashMap<String, Vec<(usize, String)>>,
    /// The depth and the prefix of all declarations, in order.
    order: Vec<(usize, String)>,
    /// The number of open elements.
    pub(super) depth: usize,
}

impl Scope {
    pub(super) fn new() -> Self {
        let mut scope = Self {
            bindings: HashMap::new(),
            order: Vec::new(),
            depth: 0,
        };
        scope.declare("xml", "http://www.w3.org/XML/1998/namespace");
        // A stored stanza may use the prefix that the header of its stream has declared.
        scope.declare("stream", "http://etherx.jabber.org/streams");
        scope
    }

    /// Declares a prefix in the innermost element. The empty one stands for the default namespace.
    pub(super) fn declare(&mut self, prefix: &str, namespace: &str) {
        self.order.push((self.depth, prefix.to_owned()));
        let all = self.bindings.entry(prefix.to_owned()).or_default();
        all.push((self.depth, namespace.to_owned()));
    }

    /// Ends the innermost element.
    pub(super) fn close(&mut self) {
        while let Some((_, prefix)) = self.order.pop_if(|it| it.0 == self.depth) {
            let all = self.bindings.get_mut(&prefix);
            if all.is_some_and(|it| it.pop().is_some() && it.is_empty()) {
                self.bindings.remove(&prefix);
            }
        }
        self.depth = self.depth.saturating_sub(1);
    }

    /// The number of declarations.
    pub(super) fn len(&self) -> usize {
        self.order.len()
    }

    /// The depth at which a prefix is declared, and its namespace.
    pub(super) fn resolve(&self, prefix: &str) -> Option<(usize, &str)> {
        let (depth, namespace) = self.bindings.get(prefix)?.last()?;
        Some((*depth, namespace))
    }
}
