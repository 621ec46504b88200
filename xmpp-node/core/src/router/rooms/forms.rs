//! Reads and writes the fields of data forms (XEP-0004).

use crate::tag::Child;
use crate::text::escape;

/// The fields of a form with their first values.
pub(super) fn fields(form: &Child<'_>) -> Vec<(String, String)> {
    let fields = form.children().filter(|field| field.name == "field");
    let values = fields.filter_map(|field| {
        let name = field.value("var")?.into_owned();
        Some((name, field.text_of("value").unwrap_or_default()))
    });
    values.collect()
}

/// A field of a form with one value.
pub(super) fn field(name: &str, kind: &str, label: &str, value: &str) -> String {
    let label = match label {
        "" => String::new(),
        label => format!(" label='{}'", escape(label)),
    };
    let value = escape(value);
    format!("<field var='{name}' type='{kind}'{label}><value>{value}</value></field>")
}

/// A field that offers some values. None of the texts needs escaping.
pub(super) fn choice(
    name: &str,
    kind: &str,
    label: &str,
    chosen: &[&str],
    options: &[(&str, &str)],
) -> String {
    let mut field = format!("<field var='{name}' type='{kind}' label='{label}'>");
    for value in chosen {
        field += &format!("<value>{value}</value>");
    }
    for (value, label) in options {
        field += &format!("<option label='{label}'><value>{value}</value></option>");
    }
    field + "</field>"
}
