//! The names and types of earlier releases, as conversions around the current ones.
// See docs/compatibility.md.

#![allow(deprecated, missing_docs, non_upper_case_globals)]

pub(crate) mod consumer;
pub(crate) mod extension;

pub(crate) mod recipe {
    use crate::recipe::{
        RecipeCommand, RecipeEvent, RecipeKind, RecipeOutput, RecipeSet, RecipeStatus,
    };

    #[deprecated(note = "renamed to `RecipeStatus`")]
    pub type Standing = RecipeStatus;

    #[deprecated(note = "renamed to `RecipeCommand`")]
    pub type Wish = RecipeCommand;

    #[deprecated(note = "renamed to `RecipeSet`")]
    pub type Any = RecipeSet;

    #[deprecated(note = "renamed to `RecipeKind`")]
    pub type Trade = RecipeKind;

    #[deprecated(note = "renamed to `RecipeOutput`")]
    pub type Wanted = RecipeOutput;

    #[deprecated(note = "renamed to `RecipeEvent`")]
    pub type Told = RecipeEvent;
}

pub(crate) mod barrier {
    use crate::recipe::barrier::{BarrierEvent, DoubleBarrierEvent};

    #[deprecated(note = "renamed to `DoubleBarrierEvent`")]
    pub type Told = DoubleBarrierEvent;

    #[deprecated(note = "renamed to `BarrierEvent`")]
    pub type Passed = BarrierEvent;
}

pub(crate) mod counter {
    use crate::recipe::counter::CounterEvent;

    #[deprecated(note = "renamed to `CounterEvent`")]
    pub type Told = CounterEvent;
}

pub(crate) mod election {
    use crate::recipe::election::ElectionEvent;

    impl ElectionEvent {
        #[deprecated(note = "renamed to `Suspended`")]
        pub const Paused: Self = Self::Suspended;
    }

    #[deprecated(note = "renamed to `ElectionEvent`")]
    pub type Told = ElectionEvent;
}

pub(crate) mod group {
    use crate::recipe::group::{GroupEvent, GroupMember, GroupWatcher, MemberEvent};

    impl MemberEvent {
        #[deprecated(note = "renamed to `Suspended`")]
        pub const Doubtful: Self = Self::Suspended;

        #[deprecated(note = "renamed to `Resumed`")]
        pub const Confirmed: Self = Self::Resumed;
    }

    #[deprecated(note = "renamed to `GroupEvent`")]
    pub type Called = GroupEvent;

    #[deprecated(note = "renamed to `MemberEvent`")]
    pub type Membership = MemberEvent;

    #[deprecated(note = "renamed to `GroupWatcher`")]
    pub type Roll = GroupWatcher;

    #[deprecated(note = "renamed to `GroupMember`")]
    pub type Seat = GroupMember;
}

pub(crate) mod lock {
    use crate::recipe::lock::LockEvent;

    impl LockEvent {
        #[deprecated(note = "renamed to `Suspended`")]
        pub const Doubtful: Self = Self::Suspended;

        #[deprecated(note = "renamed to `Resumed`")]
        pub const Confirmed: Self = Self::Resumed;
    }

    #[deprecated(note = "renamed to `LockEvent`")]
    pub type Told = LockEvent;
}

pub(crate) mod queue {
    use crate::recipe::queue::{ConsumerEvent, ProducerEvent};

    impl ConsumerEvent {
        #[deprecated(note = "renamed to `Suspended`")]
        pub const Doubtful: Self = Self::Suspended;

        #[deprecated(note = "renamed to `Resumed`")]
        pub const Confirmed: Self = Self::Resumed;
    }

    #[deprecated(note = "renamed to `ProducerEvent`")]
    pub type Put = ProducerEvent;

    #[deprecated(note = "renamed to `ConsumerEvent`")]
    pub type Take = ConsumerEvent;
}

pub(crate) mod service {
    use crate::recipe::service::DirectoryEvent;

    #[deprecated(note = "renamed to `DirectoryEvent`")]
    pub type Seen = DirectoryEvent;
}

mod set {
    use crate::recipe::{RecipeCommand, RecipeOutput, RecipeSet};

    impl RecipeSet {
        #[deprecated(note = "renamed to `send`")]
        pub fn wish(
            &mut self,
            command: &RecipeCommand,
            unique: u128,
            name: &str,
            output: &mut RecipeOutput,
        ) {
            self.send(command, unique, name, output);
        }
    }
}

pub(crate) mod settings {
    use crate::recipe::settings::SettingsEvent;

    #[deprecated(note = "renamed to `SettingsEvent`")]
    pub type Shown = SettingsEvent;
}

pub(crate) mod request {
    use crate::request::{ChangeKind, ChangeRecord, CloseReason, SessionStatus};

    #[deprecated(note = "renamed to `ChangeRecord`")]
    pub type Deed = ChangeRecord;

    #[deprecated(note = "renamed to `ChangeKind`")]
    pub type Done = ChangeKind;

    #[deprecated(note = "renamed to `SessionStatus`")]
    pub type Fate = SessionStatus;

    #[deprecated(note = "renamed to `CloseReason`")]
    pub type Hangup = CloseReason;
}
