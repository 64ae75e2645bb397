//! Rules for the sources that a reviewer would otherwise check by eye. Each rule is a function from
//! a repository to complaints. It runs on this repository, where it must find nothing, and on
//! planted violations, which it must find.

// Reading sources.
mod imports;
mod lexer;
mod repository;
mod rule;

// The rules.
mod boundaries;
mod cycles;
mod dependencies;
mod features;
mod layers;
mod portable;
mod style;
mod text;
