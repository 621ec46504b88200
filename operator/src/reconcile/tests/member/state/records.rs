//! The operator's records in the member's state.

use serde_json::{Value, json};

use super::State;

impl State {
    pub(super) fn put_record(&mut self, name: &str, fields: &Value) -> Value {
        assert!(self.level >= 8, "the level has no records");
        assert!(
            fields.to_string().len() <= 64 << 10,
            "the body is too large"
        );
        self.index += 1;

        let Some(text) = fields["value"].as_str() else {
            self.records.remove(name);
            return json!({});
        };
        if fields["part"] == 0 {
            self.draft.clear();
        }
        assert_eq!(fields["part"], self.draft.len());
        self.draft.push(text.to_owned());
        if fields["more"] != true {
            self.records.insert(name.to_owned(), self.draft.concat());
        }
        json!({})
    }
}
