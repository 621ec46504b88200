//! Turns doc comments into descriptions for `kubectl explain`, which keeps each line break, and
//! does not show the choices for the items of a list.

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceDefinition, JSONSchemaProps, JSONSchemaPropsOrArray, JSONSchemaPropsOrBool,
};

/// The CRD with each paragraph on one line, and with the choices of each list in its description.
pub fn for_explain(mut crd: CustomResourceDefinition) -> CustomResourceDefinition {
    let versions = crd.spec.versions.iter_mut();
    for schema in versions.filter_map(|it| it.schema.as_mut()?.open_api_v3_schema.as_mut()) {
        describe(schema);
    }
    crd
}

fn describe(schema: &mut JSONSchemaProps) {
    if let Some(text) = &mut schema.description {
        let joined = |it: &str| it.split_whitespace().collect::<Vec<_>>().join(" ");
        let paragraphs: Vec<String> = text.split("\n\n").map(joined).collect();
        *text = paragraphs.join("\n\n");
    }

    if let Some(JSONSchemaPropsOrArray::Schema(item)) = &mut schema.items {
        describe(item);
        if let (Some(text), Some(choices)) = (&mut schema.description, &item.enum_) {
            let choices: Vec<&str> = choices.iter().filter_map(|it| it.0.as_str()).collect();
            *text = format!("{text} Possible values: `{}`.", choices.join("`, `"));
        }
    }
    if let Some(JSONSchemaPropsOrBool::Schema(value)) = &mut schema.additional_properties {
        describe(value);
    }
    for (_, field) in schema.properties.iter_mut().flatten() {
        describe(field);
    }
}
