//! Where the run comes from: the start of the visit, or a link.

/// Where the run comes from.
pub struct Origin {
    /// Whether this is the run that every visit begins with.
    pub is_first_run: bool,
    /// Whether the visitor has come back to it from the run that the address still names.
    pub has_returned: bool,
    /// The number of nodes and the seed of that run.
    pub(super) first_run: (u8, u64),
    /// What the sender of the link has written for its reader.
    pub note: Option<String>,
    /// How many interventions the link had that this run comes from.
    pub opened_with: Option<usize>,
    /// The address of a published page with the core that made the opened link.
    pub matching_page: Option<String>,
}

impl Origin {
    /// The run that every visit begins with.
    pub(super) const fn first(nodes: u8, seed: u64) -> Self {
        Self {
            is_first_run: true,
            has_returned: false,
            first_run: (nodes, seed),
            note: None,
            opened_with: None,
            matching_page: None,
        }
    }

    /// Forgets what belongs to the old run.
    pub(super) fn reset(&mut self) {
        (self.is_first_run, self.note, self.opened_with) = (false, None, None);
    }
}
