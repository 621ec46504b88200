//! Data forms (XEP-0004).

use crate::ns;
use crate::tag::Child;
use crate::xml::{Xml, element};

/// A form that the server writes, or one that it has received.
#[derive(Debug, Default)]
pub struct DataForm {
    kind: &'static str,
    title: Option<&'static str>,
    fields: Vec<Field>,
}

/// A field of a form.
#[derive(Debug, Clone, Default)]
pub struct Field {
    var: String,
    kind: &'static str,
    label: &'static str,
    required: bool,
    values: Vec<String>,
    /// The value and the label of each option.
    options: Vec<(String, String)>,
}

impl DataForm {
    /// A form to fill in. `form_type` is its namespace (XEP-0068).
    pub fn form(form_type: &str, title: &'static str) -> Self {
        Self {
            kind: "form",
            title: Some(title),
            ..Self::result(form_type)
        }
    }

    /// A form that only informs.
    pub fn result(form_type: &str) -> Self {
        let fields = vec![Field::new("FORM_TYPE", "hidden", "").value(form_type)];
        Self {
            kind: "result",
            title: None,
            fields,
        }
    }

    /// Reads the fields of a received form, each with its first value.
    pub fn read(form: &Child<'_>) -> Self {
        let fields = form.children().filter(|field| field.name == "field");
        let fields = fields.filter_map(|field| {
            let value = field.text_of("value").unwrap_or_default();
            Some(Field::new(field.value("var")?, "", "").value(value))
        });
        Self {
            fields: fields.collect(),
            ..Self::default()
        }
    }

    /// Appends fields.
    pub fn with(mut self, fields: impl IntoIterator<Item = Field>) -> Self {
        self.fields.extend(fields);
        self
    }

    /// Like [`Self::with`], but a field replaces one of the same name.
    pub fn overridden(mut self, fields: impl IntoIterator<Item = Field>) -> Self {
        for field in fields {
            self.fields.retain(|it| it.var != field.var);
            self.fields.push(field);
        }
        self
    }

    /// Replaces each label of a field or option for which `new` returns another one.
    pub fn relabeled(mut self, new: impl Fn(&str) -> Option<&'static str>) -> Self {
        for field in &mut self.fields {
            field.label = new(field.label).unwrap_or(field.label);
            for (_, label) in &mut field.options {
                if let Some(new) = new(label) {
                    new.clone_into(label);
                }
            }
        }
        self
    }

    /// The name and the first value of each field.
    pub fn values(&self) -> impl Iterator<Item = (&str, &str)> {
        let fields = self.fields.iter();
        fields.map(|field| (&*field.var, field.values.first().map_or("", |it| it)))
    }

    /// The first value of a field.
    pub fn value(&self, var: &str) -> Option<&str> {
        self.values()
            .find(|(name, _)| *name == var)
            .map(|(_, value)| value)
    }

    /// The form as an element.
    pub fn xml(&self) -> Xml {
        self.xml_before(Xml::default())
    }

    /// The form with a table (XEP-0004, 3.4).
    pub fn table<const N: usize>(&self, columns: &[Field; N], rows: &[[String; N]]) -> Xml {
        let cell = |(column, value): (&Field, &String)| {
            let field = element("field").attr("var", &column.var);
            field.child(element("value").text(value))
        };
        let item = |row: &[String; N]| element("item").children(columns.iter().zip(row).map(cell));

        let header = element("reported").children(columns.iter().map(Field::xml));
        self.xml_before(header + rows.iter().map(item).collect::<Xml>())
    }

    /// Sets the title.
    pub fn titled(self, title: &'static str) -> Self {
        Self {
            title: Some(title),
            ..self
        }
    }

    fn xml_before(&self, rest: Xml) -> Xml {
        let title = self.title.map(|title| element("title").text(title));
        let content = title.into_iter().chain(self.fields.iter().map(Field::xml));
        element("x")
            .ns(ns::FORM)
            .attr("type", self.kind)
            .children(content.chain([rest]))
    }

    /// The form's part of a verification string (XEP-0115, 5.1).
    pub fn verification(&self) -> String {
        let mut fields: Vec<&Field> = self.fields.iter().collect();
        fields.sort_by_key(|field| (field.var != "FORM_TYPE", &field.var));
        let words = fields.into_iter().flat_map(|field| {
            let mut values: Vec<&String> = field.values.iter().collect();
            values.sort();
            std::iter::once(&field.var).chain(values)
        });
        words.skip(1).flat_map(|word| [word, "<"]).collect()
    }
}

impl Field {
    /// A field without a value. `kind` is its type, such as `text-single`.
    pub fn new(var: impl Into<String>, kind: &'static str, label: &'static str) -> Self {
        Self {
            var: var.into(),
            kind,
            label,
            ..Self::default()
        }
    }

    /// A field of the type `boolean`.
    pub fn boolean(var: impl Into<String>, label: &'static str, value: bool) -> Self {
        Self::new(var, "boolean", label).value(u8::from(value))
    }

    /// Appends a value.
    pub fn value(self, value: impl ToString) -> Self {
        self.values([value])
    }

    /// Appends values.
    pub fn values(mut self, values: impl IntoIterator<Item = impl ToString>) -> Self {
        self.values
            .extend(values.into_iter().map(|it| it.to_string()));
        self
    }

    /// Adds options, each as value and label.
    pub fn options<T: ToString>(mut self, options: impl IntoIterator<Item = (T, T)>) -> Self {
        self.options.extend(
            options
                .into_iter()
                .map(|(value, label)| (value.to_string(), label.to_string())),
        );
        self
    }

    /// Turns a list of options into a line of text.
    pub fn into_text(self) -> Self {
        Self {
            kind: "text-single",
            options: Vec::new(),
            ..self
        }
    }

    /// Marks it as required.
    pub fn required(self) -> Self {
        Self {
            required: true,
            ..self
        }
    }

    fn xml(&self) -> Xml {
        let value = |value: &String| element("value").text(value);
        let option = |(it, label): &(String, String)| {
            element("option").attr("label", label).child(value(it))
        };
        let required = self.required.then(|| element("required").empty());
        let content = required.into_iter().chain(self.values.iter().map(value));
        element("field")
            .attr("var", &self.var)
            .attr("type", self.kind)
            .attr_if("label", Some(self.label).filter(|it| !it.is_empty()))
            .children(content.chain(self.options.iter().map(option)))
    }
}
