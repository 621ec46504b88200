//! Medians and the page, from invented measurements.

use super::*;

fn record(part: Part, figure: Figure, runs: &[(&str, &str, f64)]) -> Record {
    let mut record = Record {
        part,
        name: "part".to_owned(),
        machine: Machine::default(),
        programs: BTreeSet::new(),
        rounds: 3,
        seconds: 1.0,
        pairs: 1,
        bytes: 300,
        runs: Vec::new(),
        failures: Vec::new(),
    };
    for &(case, server, value) in runs {
        record.note(case, server, Ok([(figure, value)].into()));
    }
    record
}

#[test]
fn medians_are_compared_within_a_case() {
    let runs = [
        ("a", OURS, 10.0),
        ("a", "x", 50.0),
        ("b", OURS, 1.0),
        ("a", OURS, 90.0),
        ("a", "x", 30.0),
        ("a", OURS, 20.0),
    ];
    let record = record(Part::Bridges, Figure::CpuUs, &runs);
    assert_eq!(record.ratio("a", "x", Figure::CpuUs), Some(0.5));
    assert_eq!(record.ratio("b", "x", Figure::CpuUs), None);
}

#[test]
fn a_loss_in_one_round_is_shown_and_only_ours_is_a_complaint() -> Result<()> {
    let runs = [
        ("a", OURS, 0.0),
        ("a", OURS, 2.0),
        ("a", OURS, 0.0),
        ("a", "x", 7.0),
    ];
    let mut records = Records::new(None)?;
    records.add(record(Part::Killed, Figure::Lost, &runs))?;
    assert_eq!(records.parts[0].value("a", OURS, Figure::Lost), Some(2.0));
    assert_eq!(records.complaints(), ["part, a: 2 not delivered"]);
    Ok(())
}

#[test]
fn the_page_has_the_main_figures_and_each_fault_that_occurred() {
    let mut record = record(Part::Busy, Figure::CpuUs, &[("a", OURS, 1.0)]);
    let more = [
        (Figure::SerialPercent, 80.0),
        (Figure::Disorder, 2.0),
        (Figure::Wrong, 0.0),
    ];
    record.note("a", OURS, Ok(more.into()));

    let rows = tables::medians(&[&record], |it| tables::is_published(Part::Busy, it));
    assert_eq!(rows[0], ["", "CPU µs/delivery", "duplicated or reordered"]);
}

#[test]
fn a_later_run_replaces_its_figures_and_keeps_the_text_around_them() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let page = dir.path().join("kept.md");
    let keep = |value| {
        Records::new(Some(dir.path().join("kept")))?.add(record(
            Part::Bridges,
            Figure::CpuUs,
            &[("a", OURS, value)],
        ))?;
        anyhow::Ok(fs::read_to_string(&page)?)
    };
    fs::write(&page, "before\n")?;
    let first = keep(777.0)? + "after\n";
    assert!(
        first.starts_with("before\n") && first.contains("777"),
        "{first}"
    );
    fs::write(&page, &first)?;
    assert_eq!(keep(888.0)?, first.replace("777", "888"));
    Ok(())
}
