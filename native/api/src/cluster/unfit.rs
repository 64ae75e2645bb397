//! Why a member is unfit, whichever version reported it.

use super::Report;
use crate::names::Unfit;
use crate::status::Warning;

/// Version 0.1.4 tells the kinds of damage apart only by its advice.
const OLD_ADVICE: [(&str, Unfit); 3] = [
    ("restart it to load them", Unfit::CorruptMemory),
    ("do not restart it", Unfit::DamagedFiles),
    ("loses its data when it stops", Unfit::LostDirectory),
];

impl Report {
    pub(super) fn unfitness(&self) -> Vec<Unfit> {
        if let Some(reasons) = &self.unfit {
            return reasons.clone();
        }
        let warnings = self.status.iter().flat_map(|it| &it.warnings);
        let damage = warnings.filter(|it| it.kind == Warning::DAMAGE);
        let damage = damage.filter_map(|it| {
            let (_, why) = OLD_ADVICE.iter().find(|old| it.message.contains(old.0))?;
            Some(*why)
        });
        let full = (self.disk_nearly_full == Some(true)).then_some(Unfit::FullDisk);
        damage.chain(full).collect()
    }
}
