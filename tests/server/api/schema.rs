//! Validates JSON against the schemas of the API's description. It is stricter than JSON Schema in
//! one respect: a field that the description does not name is an error.

use serde_json::Value;

/// Keywords that do not constrain a reply, or that the Rust type behind it already guarantees.
const IGNORED: [&str; 6] = [
    "description",
    "format",
    "minimum",
    "maximum",
    "minItems",
    "maxItems",
];

/// Checks `value` against `schema`, which is part of `description`. The error has the path to the
/// mismatch.
pub(super) fn validate(description: &Value, schema: &Value, value: &Value) -> Result<(), String> {
    let check = |schema, value| validate(description, schema, value);
    let demand = |holds: bool, why: String| if holds { Ok(()) } else { Err(why) };
    for (keyword, rule) in schema.as_object().ok_or("is not described")? {
        let list = rule
            .as_array()
            .map_or(core::slice::from_ref(rule), Vec::as_slice);
        match &**keyword {
            "$ref" => {
                let pointer = rule.as_str().and_then(|rule| rule.strip_prefix('#'));
                let target = pointer.and_then(|pointer| description.pointer(pointer));
                check(target.ok_or(format!("{rule} does not exist"))?, value)?;
            }
            "anyOf" => {
                let errors = list.iter().map(|schema| check(schema, value).err());
                if let Some(errors) = errors.collect::<Option<Vec<_>>>() {
                    return Err(errors.join("; or "));
                }
            }
            "type" => demand(
                list.iter().any(|name| has_type(value, name)),
                format!("{value} is not {rule}"),
            )?,
            "enum" => demand(list.contains(value), format!("{value} is not in {rule}"))?,
            "required" => {
                for name in list.iter().filter_map(Value::as_str) {
                    demand(value.get(name).is_some(), format!("{name} is missing"))?;
                }
            }
            "properties" => {
                for (name, field) in value.as_object().into_iter().flatten() {
                    check(&rule[name], field).map_err(|why| format!("{name}: {why}"))?;
                }
            }
            "items" => {
                let mut items = value.as_array().into_iter().flatten();
                items.try_for_each(|item| check(rule, item))?;
            }
            keyword => demand(
                IGNORED.contains(&keyword),
                format!("cannot check {keyword}"),
            )?,
        }
    }
    Ok(())
}

fn has_type(value: &Value, name: &Value) -> bool {
    match value {
        Value::Null => name == "null",
        Value::Bool(_) => name == "boolean",
        Value::Number(number) => name == "number" || (name == "integer" && !number.is_f64()),
        Value::String(_) => name == "string",
        Value::Array(_) => name == "array",
        Value::Object(_) => name == "object",
    }
}

#[test]
fn mismatches_are_found() {
    use serde_json::json;

    let description = json!({ "Role": { "type": "string", "enum": ["voter"] } });
    let role = json!({ "anyOf": [{ "$ref": "#/Role" }, { "type": "null" }] });
    let properties = json!({ "id": { "type": "integer" }, "roles": { "items": role } });
    let schema = json!({ "type": "object", "required": ["id"], "properties": properties });
    let check = |value| validate(&description, &schema, &value);
    assert_eq!(check(json!({ "id": 1, "roles": ["voter", null] })), Ok(()));
    for (value, why) in [
        (json!({}), "id is missing"),
        (json!({ "id": "1" }), "id: \"1\" is not \"integer\""),
        (json!({ "id": 1, "zone": 2 }), "zone: is not described"),
        (
            json!({ "id": 1, "roles": ["guest"] }),
            "roles: \"guest\" is not in",
        ),
    ] {
        let error = check(value).unwrap_err();
        assert!(error.starts_with(why), "{error}");
    }
}
