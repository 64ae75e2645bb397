//! Assembles an OpenAPI document from operations and the types that they name. It knows no route.

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Value, json};

use crate::ErrorReply;

const JSON: &str = "application/json";

/// An HTTP status, and what it means.
pub(super) type Outcome = (u16, &'static str);

pub(super) struct Document {
    paths: Value,
    replies: SchemaGenerator,
    requests: SchemaGenerator,
}

/// One method of one path.
pub(super) struct Operation<'a> {
    fields: &'a mut Value,
    replies: &'a mut SchemaGenerator,
    requests: &'a mut SchemaGenerator,
}

impl Document {
    pub(super) fn new() -> Self {
        let settings = SchemaSettings::draft2020_12()
            .with(|settings| settings.definitions_path = "/components/schemas".into());
        // The defaults in replies are only for reading those of older servers.
        let no_defaults = RecursiveTransform(|schema: &mut Schema| drop(schema.remove("default")));
        let replies = settings.clone().for_serialize().with_transform(no_defaults);
        Self {
            paths: json!({}),
            replies: replies.into_generator(),
            requests: settings.for_deserialize().into_generator(),
        }
    }

    /// Adds an operation, given as `get /status`, below `/api/v1`.
    pub(super) fn add(&mut self, request: &str, summary: &str) -> Operation<'_> {
        let (method, path) = request.split_once(' ').unwrap_or((request, ""));
        let fields = &mut self.paths[format!("/api/v1{path}")][method];
        fields["summary"] = summary.into();
        Operation {
            fields,
            replies: &mut self.replies,
            requests: &mut self.requests,
        }
    }

    pub(super) fn finish(mut self, info: &Value) -> Value {
        let mut schemas = self.replies.take_definitions(true);
        schemas.extend(self.requests.take_definitions(true));
        json!({ "openapi": "3.1.0", "info": info, "paths": self.paths, "components": { "schemas": schemas } })
    }
}

impl Operation<'_> {
    pub(super) fn details(self, text: &str) -> Self {
        self.fields["description"] = text.into();
        self
    }

    /// Adds a parameter. Its `place` is `path`, `query` or `header`.
    pub(super) fn parameter(self, place: &str, name: &str, schema: &Value, text: &str) -> Self {
        let parameter = json!({ "name": name, "in": place, "required": place == "path", "description": text, "schema": schema });
        match &mut self.fields["parameters"] {
            Value::Array(parameters) => parameters.push(parameter),
            none => *none = json!([parameter]),
        }
        self
    }

    /// Adds the fields of `T` as query parameters.
    pub(super) fn query<T: JsonSchema>(mut self) -> Self {
        let query = T::json_schema(self.requests).to_value();
        for (name, field) in query["properties"].as_object().into_iter().flatten() {
            let mut schema = field.as_object().cloned().unwrap_or_default();
            let text = schema.remove("description").unwrap_or_default();
            // A query has no null, which is the second type of an `Option`.
            if let Some(first) = field["type"].get(0) {
                schema.insert("type".to_owned(), first.clone());
            }
            self = self.parameter(
                "query",
                name,
                &schema.into(),
                text.as_str().unwrap_or_default(),
            );
        }
        self
    }

    pub(super) fn body<T: JsonSchema>(self, is_required: bool) -> Self {
        let schema = self.requests.subschema_for::<T>();
        self.fields["requestBody"] =
            json!({ "required": is_required, "content": { JSON: { "schema": schema } } });
        self
    }

    pub(super) fn raw_body(self, media_type: &str) -> Self {
        self.fields["requestBody"] = json!({ "content": { media_type: {} } });
        self
    }

    /// Adds a reply without a body.
    pub(super) fn empty(self, (code, text): Outcome) -> Self {
        self.fields["responses"][code.to_string()]["description"] = text.into();
        self
    }

    pub(super) fn json<T: JsonSchema>(self, outcome: Outcome) -> Self {
        let schema = self.replies.subschema_for::<T>();
        self.content(outcome, JSON, json!({ "schema": schema }))
    }

    /// Adds a reply whose body has no schema.
    pub(super) fn raw(self, outcome: Outcome, media_type: &str) -> Self {
        self.content(outcome, media_type, json!({}))
    }

    fn content(self, outcome: Outcome, media_type: &str, content: Value) -> Self {
        self.fields["responses"][outcome.0.to_string()]["content"][media_type] = content;
        self.empty(outcome)
    }

    pub(super) fn reply_header(self, code: u16, name: &str) -> Self {
        self.fields["responses"][code.to_string()]["headers"][name] =
            json!({ "schema": { "type": "string" } });
        self
    }

    pub(super) fn errors(self, outcomes: &[Outcome]) -> Self {
        outcomes
            .iter()
            .copied()
            .fold(self, Self::json::<ErrorReply>)
    }
}
