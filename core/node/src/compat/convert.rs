//! Tools for declaring a released type together with its conversions.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::fmt;

use once_cell::race::OnceBox;

/// Declares a deprecated type whose variants or fields have namesakes in its successor.
///
/// `Old` always converts into `New`. The way back is `From` after `<=>`, and otherwise `TryFrom`. A
/// field converts in the same way, or in both directions with the function named after `as`.
///
/// An enum can have more clauses: `also` declares variants without a namesake, `upgrade` and
/// `downgrade` add match arms that take precedence, and `lacks` matches the values that `Old`
/// cannot express. `in` declares a list of names.
#[doc(hidden)]
#[macro_export]
macro_rules! frozen {
    (
        $(#[$meta:meta])*
        enum $old:ident => $new:ident {$(
            $variant:ident
            $(($inner:ty $(as $by:ident)?))?
            $({ $($field:ident: $type:ty $(as $with:ident)?),* $(,)? })?,
        )*}
        $(also { $($also:tt)* })?
        $(upgrade { $($upgrade:tt)* })?
        $(downgrade { $($downgrade:tt)* })?
        $(lacks $lacks:pat)?
    ) => {
        $(#[$meta])*
        #[deprecated = concat!("use `", stringify!($new), "`")]
        pub enum $old {
            $($variant $(($inner))? $({ $($field: $type),* })?,)*
            $($($also)*)?
        }

        impl From<$old> for $new {
            fn from(old: $old) -> Self {
                match old {
                    $($($upgrade)*)?
                    $($old::$variant $((frozen!(@bind it $inner)))? $({ $($field),* })? => {
                        Self::$variant
                            $((frozen!(@into it $($by)?)))?
                            $({ $($field: frozen!(@into $field $($with)?)),* })?
                    })*
                }
            }
        }

        impl TryFrom<$new> for $old {
            type Error = ();

            #[allow(unreachable_patterns)]
            fn try_from(new: $new) -> Result<Self, ()> {
                Ok(match new {
                    $($($downgrade)*)?
                    $($new::$variant $((frozen!(@bind it $inner)))? $({ $($field),* })? => {
                        Self::$variant
                            $((frozen!(@try it $($by)?)))?
                            $({ $($field: frozen!(@try $field $($with)?)),* })?
                    })*
                    $($lacks => return Err(()),)?
                })
            }
        }
    };

    ($(#[$meta:meta])* enum $old:ident in $new:ident { $($(#[$own:meta])* $name:ident,)* }) => {
        $(#[$meta])*
        #[deprecated = concat!("use `", stringify!($new), "`")]
        pub enum $old { $($(#[$own])* $name,)* }

        impl $old {
            pub const ALL: &'static [Self] = &[$(Self::$name,)*];

            pub const fn name(self) -> &'static str {
                self.successor().name()
            }

            pub fn named(name: &str) -> Option<Self> {
                $new::named(name)?.try_into().ok()
            }

            const fn successor(self) -> $new {
                match self { $(Self::$name => $new::$name,)* }
            }
        }

        impl From<$old> for $new {
            fn from(old: $old) -> Self {
                old.successor()
            }
        }

        impl TryFrom<$new> for $old {
            type Error = ();

            fn try_from(new: $new) -> Result<Self, ()> {
                Self::ALL.iter().copied().find(|old| old.successor() == new).ok_or(())
            }
        }
    };

    (
        $(#[$meta:meta])*
        struct $old:ident <=> $new:ident {$(
            $(#[cfg $cfg:tt])? $(#[serde $serde:tt])? $field:ident: $type:ty $(as $by:ident)?,
        )*}
        $(..$rest:expr)?
    ) => {
        $(#[$meta])*
        #[deprecated = concat!("use `", stringify!($new), "`")]
        pub struct $old { $($(#[cfg $cfg])? $(#[serde $serde])? pub $field: $type,)* }

        impl From<$old> for $new {
            fn from(old: $old) -> Self {
                Self {
                    $($(#[cfg $cfg])? $field: frozen!(@into (old.$field) $($by)?),)*
                    $(..$rest)?
                }
            }
        }

        impl From<$new> for $old {
            fn from(new: $new) -> Self {
                Self { $($(#[cfg $cfg])? $field: frozen!(@into (new.$field) $($by)?),)* }
            }
        }
    };

    ($(#[$meta:meta])* struct $old:ident => $new:ident { $($field:ident: $type:ty,)* }) => {
        $(#[$meta])*
        #[deprecated = concat!("use `", stringify!($new), "`")]
        pub struct $old { $(pub $field: $type,)* }

        impl From<$old> for $new {
            fn from(old: $old) -> Self {
                Self::new($(old.$field.into()),*)
            }
        }

        impl TryFrom<$new> for $old {
            type Error = ();

            fn try_from(new: $new) -> Result<Self, ()> {
                Ok(Self { $($field: frozen!(@try (new.$field)),)* })
            }
        }
    };

    (@bind $name:ident $type:ty) => { $name };
    (@into $value:tt) => { $value.into() };
    (@try $value:tt) => { $value.try_into().map_err(|_| ())? };
    (@$direction:ident $value:tt $by:ident) => { $by($value) };
}

/// Converts the items of a list, leaving out those that the other type cannot express.
pub fn each<A, B: TryFrom<A>>(items: impl IntoIterator<Item = A>) -> Vec<B> {
    items
        .into_iter()
        .filter_map(|item| item.try_into().ok())
        .collect()
}

/// Converts an optional value, if the other type can express it.
pub fn maybe<A, B: TryFrom<A>>(value: Option<A>) -> Option<B> {
    value?.try_into().ok()
}

/// Owns the converted value that a deprecated method returns by reference. It stays empty unless
/// such a method is called, and is ignored by clones and comparisons.
pub struct Memo<T>(OnceBox<T>);

impl<T> Memo<T> {
    pub fn get(&self, convert: impl FnOnce() -> T) -> &T {
        self.0.get_or_init(|| Box::new(convert()))
    }

    /// Must be called when the original changes.
    pub fn clear(&mut self) {
        *self = Self::default();
    }
}

impl<T> Default for Memo<T> {
    fn default() -> Self {
        Self(OnceBox::new())
    }
}

impl<T> Clone for Memo<T> {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl<T> PartialEq for Memo<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for Memo<T> {}

impl<T> fmt::Debug for Memo<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}
