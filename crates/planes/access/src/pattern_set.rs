//! Matches a text against many patterns in one pass. `*` is the only wildcard, as in
//! [`base::matches_pattern`].
//!
//! The patterns form a trie, in which a `*` is a node that consumes any bytes. A match follows all
//! paths that fit the text so far, so patterns that differ from the text cost nothing.

const ROOT: usize = 0;

#[derive(Clone, Copy, Debug, Default)]
struct Node {
    byte: u8,
    /// Whether a pattern ends here.
    is_end: bool,
    /// These three are `ROOT` if there is none, because the root is nobody's child.
    first_child: u32,
    next_sibling: u32,
    star: u32,
}

#[derive(Debug)]
pub(crate) struct PatternSet(Vec<Node>);

/// The nodes that the beginning of a text has reached.
#[derive(Debug, Default)]
pub(crate) struct Position {
    /// Nodes of the last byte.
    literals: Vec<usize>,
    /// Wildcards that have been reached. They stay, whatever follows.
    stars: Vec<usize>,
}

impl Position {
    /// Reuses the memory of this position.
    pub(crate) fn copy_from(&mut self, other: &Self) {
        self.literals.clone_from(&other.literals);
        self.stars.clone_from(&other.stars);
    }
}

impl Default for PatternSet {
    fn default() -> Self {
        Self(vec![Node::default()])
    }
}

impl PatternSet {
    pub(crate) fn insert(&mut self, pattern: impl Iterator<Item = u8>) {
        let mut at = ROOT;
        for byte in pattern {
            at = match byte {
                b'*' if self.0[at].byte == b'*' => at,
                b'*' => self.star(at).unwrap_or_else(|| self.add(at, byte)),
                _ => self.child(at, byte).unwrap_or_else(|| self.add(at, byte)),
            };
        }
        self.0[at].is_end = true;
    }

    /// The position before the first byte of a text.
    pub(crate) fn start(&self) -> Position {
        Position { literals: vec![ROOT], stars: self.star(ROOT).into_iter().collect() }
    }

    /// Moves a position over the next part of its text.
    pub(crate) fn advance(&self, Position { literals, stars }: &mut Position, text: &[u8]) {
        for &byte in text {
            if literals.is_empty() && stars.is_empty() {
                return;
            }
            literals.retain_mut(|at| self.child(*at, byte).map(|child| *at = child).is_some());
            literals.extend(stars.iter().filter_map(|star| self.child(*star, byte)));
            for star in literals.iter().filter_map(|at| self.star(*at)) {
                if !stars.contains(&star) {
                    stars.push(star);
                }
            }
        }
    }

    /// Whether a pattern matches the text that has led to this position.
    pub(crate) fn matches(&self, Position { literals, stars }: &Position) -> bool {
        literals.iter().chain(stars).any(|at| self.0[*at].is_end)
    }

    fn child(&self, parent: usize, byte: u8) -> Option<usize> {
        let mut child = link(self.0[parent].first_child)?;
        while self.0[child].byte != byte {
            child = link(self.0[child].next_sibling)?;
        }
        Some(child)
    }

    fn star(&self, parent: usize) -> Option<usize> {
        link(self.0[parent].star)
    }

    fn add(&mut self, parent: usize, byte: u8) -> usize {
        let new = self.0.len();
        let Node { first_child, star, .. } = &mut self.0[parent];
        let first = if byte == b'*' { star } else { first_child };
        let number = u32::try_from(new).expect("the permissions are limited");
        let next_sibling = std::mem::replace(first, number);
        self.0.push(Node { byte, next_sibling, ..Node::default() });
        new
    }
}

fn link(number: u32) -> Option<usize> {
    Some(number as usize).filter(|at| *at != ROOT)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, prelude::*};

    fn set_of(patterns: &[String]) -> PatternSet {
        let mut set = PatternSet::default();
        patterns.iter().for_each(|pattern| set.insert(pattern.bytes()));
        set
    }

    proptest! {
        #[test]
        fn set_matches_if_any_pattern_does(patterns in vec("[abé*]{0,5}", 0..5), text in "[abé*]{0,6}") {
            let set = set_of(&patterns);
            let mut position = set.start();
            set.advance(&mut position, text.as_bytes());
            let expected = patterns.iter().any(|it| base::matches_pattern(it, &text));
            prop_assert_eq!(set.matches(&position), expected);
        }
    }

    #[test]
    fn thousand_patterns_leave_few_nodes_to_follow() {
        let patterns: Vec<_> = (0..1_000).map(|it| format!("*:*:naming/team-{it}-*")).collect();
        let set = set_of(&patterns);
        let mut position = set.start();
        for byte in "public:shop:naming/team-512-orders".bytes() {
            set.advance(&mut position, &[byte]);
            assert!(position.literals.len() + position.stars.len() <= 4, "{position:?}");
        }
        assert!(set.matches(&position));
    }
}
