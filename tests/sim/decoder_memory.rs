//! What the JSON codec of the WebSocket allocates for long messages.

use otterkeeper_core::base::id::Index;
use otterkeeper_core::request::{Reply, Response, Stat};
use otterkeeper_core::wire::json;
use otterkeeper_sim_tests::counting::peak_bytes;

#[test]
fn nothing_is_kept_after_the_first_invalid_part() {
    let valid = r#"{"op":"delete","path":"/a"},"#.repeat(10_000);
    for (field, list) in [
        ("ops", "{},".repeat(100_000)),
        ("ops", format!("{{}},{valid}")),
        ("data", "0,".repeat(100_000)),
        ("acl", "0,".repeat(100_000)),
        ("unknown", "[0],".repeat(100_000)),
    ] {
        let text = format!(r#"{{"{field}":[{list}{{}}],"op":"multi","id":7}}"#);
        let (decoded, peak) = peak_bytes(|| json::decode_request(&text));
        assert_eq!(decoded.unwrap_err().id, Some(7));
        assert!(peak < 8 << 10, "{field} took {peak} bytes");
    }
}

#[test]
fn a_long_reply_takes_little_more_than_its_text() {
    let stat = Stat::default();
    for byte in [1, b'a', 0xff] {
        let data = Some(vec![byte; 300_000].into());
        let one = Response::Data { data, stat };
        for response in [one.clone(), Response::Multi(vec![Ok(one); 5])] {
            let (zxid, result) = (Index(1), Ok(response));
            let (text, peak) = peak_bytes(|| json::encode_reply(1, &Reply { zxid, result }));
            assert!(peak < text.len() + (256 << 10), "{peak} for {}", text.len());
        }
    }
}
