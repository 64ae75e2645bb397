//! Times on the command line, such as `10s` or `1h30m`. A plain number is in milliseconds or in
//! seconds, as the help of its flag says.

use core::time::Duration;

/// Parses a time whose plain numbers are milliseconds.
pub(crate) fn or_milliseconds(text: &str) -> Result<Duration, String> {
    parse(text, 0.001)
}

/// Parses a time whose plain numbers are seconds.
pub(crate) fn or_seconds(text: &str) -> Result<Duration, String> {
    parse(text, 1.0)
}

fn parse(text: &str, unit: f64) -> Result<Duration, String> {
    let number = text.parse::<f64>().ok();
    let plain = number.and_then(|number| Duration::try_from_secs_f64(number * unit).ok());
    plain
        .or_else(|| humantime::parse_duration(text).ok())
        .ok_or_else(|| "expected a duration such as 10s, 500ms or 2m".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_numbers_keep_their_unit() {
        for (text, expected) in [
            ("0", Some(0)),
            ("10000", Some(10_000)),
            ("10s", Some(10_000)),
            ("500ms", Some(500)),
            ("1m 30s", Some(90_000)),
            ("-1", None),
            ("NaN", None),
            ("1e300", None),
            ("", None),
            ("10 otters", None),
        ] {
            let expected = expected.map(Duration::from_millis);
            assert_eq!(or_milliseconds(text).ok(), expected, "{text}");
        }
        assert_eq!(or_seconds("0.5"), Ok(Duration::from_millis(500)));
        assert_eq!(or_seconds("2"), or_milliseconds("2s"));
    }
}
