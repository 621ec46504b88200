//! Runs each target on seeded bytes.

use std::fs;
use std::panic::catch_unwind;
use std::path::Path;

use super::*;

/// The results of the chosen seeds, which are usually those below `count`.
fn seeded<T>(count: u64, target: fn(&[u8]) -> T) -> Vec<T> {
    let (mut results, mut failed) = (Vec::new(), Vec::new());
    for seed in seeds::chosen(0..count) {
        let mut data = [0; 4096];
        fastrand::Rng::with_seed(seed).fill(&mut data);
        match catch_unwind(|| target(&data)) {
            Ok(result) => results.push(result),
            Err(_) => {
                eprintln!("repeat this failure with XMPP_SEEDS={seed}..{}", seed + 1);
                failed.push(seed);
            }
        }
    }
    assert!(failed.is_empty(), "these seeds fail: {failed:?}");
    results
}

#[test]
fn generated_inputs_of_all_modules_pass_all_checks() {
    let runs = seeded(36, run);
    for module in modules::descriptions().filter(|_| runs.len() >= 36) {
        assert!(
            runs.iter().any(|it| it.contains(module.name)),
            "all inputs of `{}` are refused",
            module.name
        );
    }
}

#[test]
fn generated_bosh_bodies_pass_all_checks() {
    assert!(parsers::bosh(&[]), "the undamaged body is refused");
    seeded(1000, parsers::bosh);
}

#[test]
fn generated_imports_pass_all_checks() {
    for target in [
        parsers::xep0227,
        parsers::lua,
        parsers::mnesia,
        parsers::sql,
    ] {
        assert!(target(&[]), "the undamaged source is refused");
        seeded(50, target);
    }
}

#[test]
fn the_inputs_that_the_fuzzer_has_found_pass_all_checks() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../fuzz/corpus");
    let inputs = |target| {
        let files = fs::read_dir(root.join(target)).into_iter().flatten();
        files.map(|it| fs::read(it.expect("an entry").path()).expect("a file"))
    };
    inputs("apply").for_each(|it| apply(&it));
    let targets = [
        parsers::bosh,
        parsers::xep0227,
        parsers::lua,
        parsers::mnesia,
        parsers::sql,
    ];
    for (name, target) in ["bosh", "xep0227", "lua", "mnesia", "sql"]
        .into_iter()
        .zip(targets)
    {
        for input in inputs(name) {
            target(&input);
        }
    }
}

#[test]
fn data_that_few_seeds_produce_passes_export_and_import() {
    let (mut world, first) = (
        World::new(Level::NEWEST, Limits::default()),
        &mut Choices::new(&[]),
    );
    let rare = [
        "ann <$set to='$room'><vCard xmlns='vcard-temp'><FN>«a»*200000</FN></vCard></iq>",
        "ann <$set><query xmlns='jabber:iq:private'><storage xmlns='storage:bookmarks'>«<stream:x>»*250«</stream:x>»*250</storage></query></iq>",
    ];
    for line in GRAMMAR.all("users").iter().map(String::as_str).chain(rare) {
        assert!(
            world.input(&GRAMMAR.expand(line, first), first),
            "refused: {line}"
        );
    }
    transfer::check(&world, Level::NEWEST);
}
