//! Short runs of both benchmarks. They must print all measurements, and no message may be lost,
//! duplicated or out of order. Speed is not checked.

use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use xmpp_tests::lab::TIMEOUT;

/// The JSON object of a successful benchmark.
fn report(program: &str, arguments: &[&str]) -> Result<Value> {
    // Nodes have threads for their streams here, also on a small machine. The tests of `cluster`
    // leave the default.
    let ran = Command::new(program)
        .args(arguments)
        .env("XMPP_NODE_THREADS", "2")
        .output()?;
    let told = String::from_utf8_lossy(&ran.stderr).into_owned();
    ensure!(ran.status.success(), "{}:\n{told}", ran.status);
    serde_json::from_slice(&ran.stdout).with_context(|| told)
}

fn list<'a>(report: &'a Value, name: &str) -> Result<&'a Vec<Value>> {
    report[name].as_array().with_context(|| report.to_string())
}

#[test]
fn every_mode_is_measured_on_every_cluster_and_nothing_is_lost() -> Result<()> {
    // A busy disk may delay everything for a second.
    let words = "--for 3s --mode window:64 --mode rate:500 --pairs 2 --clients 300 --returning 50 --rooms 5x6@100 -o json";
    let arguments: Vec<&str> = words.split(' ').collect();
    let report = report(env!("CARGO_BIN_EXE_xmpp-bench"), &arguments)?;
    let runs = list(&report, "runs")?;
    let seen: Vec<_> = runs
        .iter()
        .map(|run| (run["nodes"].as_u64(), run["mode"].as_str()))
        .collect();
    let expected = [
        (1, "window:64"),
        (1, "rate:500"),
        (3, "window:64"),
        (3, "rate:500"),
    ];
    ensure!(
        seen == expected.map(|(nodes, mode)| (Some(nodes), Some(mode))),
        "{seen:?}"
    );
    for run in runs {
        ensure!(run["lost"] == 0 && run["disorder"] == 0, "{run}");
        for figure in ["received", "p50_us", "resident_bytes"] {
            ensure!(run[figure].as_u64() > Some(0), "{figure}: {run}");
        }
        let quantiles = ["p50_us", "p99_us", "p999_us"].map(|name| run[name].as_u64());
        ensure!(quantiles.is_sorted(), "{run}");
    }
    ensure!(report["crowd"]["login_ms"].as_f64() > Some(0.0), "{report}");
    ensure!(report["returned"]["sent"] == 2500, "{report}");
    ensure!(report["returned"]["wrong"] == 0, "{report}");
    let talk = &list(&report, "talks")?[0];
    ensure!(talk["sent"] == 300 && talk["received"] == 1800, "{talk}");
    ensure!(talk["wrong"] == 0, "{talk}");
    for idle in list(&report, "idle")? {
        ensure!(idle["resident_bytes"].as_u64() > Some(0), "{idle}");
    }
    Ok(())
}

#[test]
fn parts_are_measured_by_turns_and_kept_and_make_one_page() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (kept, build) = (
        dir.path().join("kept"),
        xmpp_demo::files::find_binary(None)?,
    );
    // A busy disk may delay everything for a second.
    let words = "--beside relay,bare-log --part bridges,clients --transport plain --mode rate:200 --for 2s --rounds 1 -o json";
    let mut arguments: Vec<&str> = words.split(' ').collect();
    for (flag, path) in [("--keep", &kept), ("--build", &build)] {
        arguments.extend([flag, path.to_str().context("a path in UTF-8")?]);
    }
    let report = report(env!("CARGO_BIN_EXE_xmpp-bench"), &arguments)?;
    let page = std::fs::read_to_string(kept.with_extension("md"))?;
    for (at, (name, servers)) in [("bridges", 3), ("clients", 1), ("builds", 2)]
        .into_iter()
        .enumerate()
    {
        let runs = list(&report["parts"][at], "runs")?;
        ensure!(runs.len() == servers, "{report}");
        for run in runs {
            ensure!(run["cpu_us"].as_f64() > Some(0.0), "{run}");
            ensure!(run["lost"] == 0.0 && run["disorder"] == 0.0, "{run}");
            ensure!(
                page.contains(run["case"].as_str().context("a case")?),
                "{page}"
            );
        }
        for file in ["json", "svg"].map(|ending| format!("kept/{name}.{ending}")) {
            ensure!(
                page.contains(&file) && dir.path().join(&file).exists(),
                "{file}: {page}"
            );
        }
    }
    Ok(())
}

/// The benchmark itself fails if an archive lacks a message, a page is wrong, or an upload is
/// refused.
#[test]
fn archives_federation_uploads_and_a_filled_store_are_measured() -> Result<()> {
    let cases = [
        ("uploads", &["cpu_us", "uploaded_mb"][..]),
        ("federation", &["cpu_us"]),
        ("api --mode rate:100", &["cpu_us", "webhook_p50_ms"]),
        ("history", &["page_ms", "cold_page_ms", "start_ms"]),
        ("conversations", &["page_ms"]),
        ("pubsub --crowd 20 --mode rate:10", &["cpu_us", "add_ms"]),
        ("user-search --crowd 60", &["p50_ms"]),
        ("store-check --store-mib 16", &["projected_hours", "p99_ms"]),
    ];
    let measure = |(part, figures): (&str, &[&str])| {
        let words = "--messages 12800 --for 500ms --rounds 1 -o json --part";
        let arguments: Vec<&str> = words.split(' ').chain(part.split(' ')).collect();
        let report = report(env!("CARGO_BIN_EXE_xmpp-bench"), &arguments)?;
        let runs = list(&report["parts"][0], "runs")?;
        for figure in figures {
            let has_it = |run: &Value| run[figure].as_f64() > Some(0.0);
            ensure!(runs.iter().any(has_it), "{figure}: {report}");
        }
        Ok(())
    };
    cases.into_iter().try_for_each(measure)
}

/// The other parts with crowds differ from these only in their sizes. Most of the time is spent
/// waiting, so all run at once.
#[test]
fn crowds_are_measured_with_their_serial_share_and_nothing_is_lost() -> Result<()> {
    let measure = |part: &str, figure: &str| {
        // A busy disk may delay everything for a second.
        let words = "--crowd 16 --for 2s --rounds 1 -o json --part";
        let threads = ["--threads", "2"].into_iter().filter(|_| part == "feed");
        let arguments: Vec<&str> = words
            .split(' ')
            .chain(part.split(' '))
            .chain(threads)
            .collect();
        // The benchmark itself fails if a stanza is missing, or a roster is not full.
        let report = report(env!("CARGO_BIN_EXE_xmpp-bench"), &arguments)?;
        // The last case of `busy` is the one without XEP-0198.
        let run = list(&report["parts"][0], "runs")?.last().context("a run")?;
        for figure in [figure, "serial_percent", "node_mib"] {
            ensure!(run[figure].as_f64() > Some(0.0), "{figure}: {report}");
        }
        ensure!(run["serial_percent"].as_f64() < Some(100.0), "{run}");
        Ok(())
    };
    let cases = [
        ("feed", "per_second"),
        ("busy", "per_second"),
        ("morning", "cpu_s"),
        ("calls", "cpu_s"),
        ("resume", "times_handshakes"),
        ("idle", "rest_percent"),
    ];
    std::thread::scope(|scope| {
        let threads = cases.map(|(part, figure)| scope.spawn(move || measure(part, figure)));
        threads
            .into_iter()
            .try_for_each(|thread| thread.join().ok().context("a panic")?)
    })
}

/// The benchmark itself fails if a stanza is missing, doubled or an error, or if a roster, a PEP
/// node or an archive has the wrong size.
#[test]
fn a_company_has_its_working_day_and_its_sizing() -> Result<()> {
    let measure = |part: &str, cases: &[(&str, &str)]| {
        let words = "--people 20 --lean --for 100ms --rounds 1 -o json --part";
        let arguments: Vec<&str> = words.split(' ').chain(part.split(' ')).collect();
        let report = report(env!("CARGO_BIN_EXE_xmpp-bench"), &arguments)?;
        let runs = list(&report["parts"][0], "runs")?;
        for (case, figure) in cases {
            let is_it = |run: &&Value| run["case"].as_str().is_some_and(|it| it.ends_with(case));
            let run = runs
                .iter()
                .find(is_it)
                .with_context(|| format!("{case}: {report}"))?;
            ensure!(run[figure].as_f64() > Some(0.0), "{figure}: {run}");
        }
        Ok(())
    };
    let day = [
        ("morning", "stanzas"),
        ("pairs", "p50_ms"),
        ("rooms", "p50_ms"),
        ("whole day", "cpu_s"),
    ];
    let sizing = [
        ("at rest", "snapshot_mib"),
        ("leader killed", "gap_ms"),
        ("full log", "node_peak_mib"),
    ];
    std::thread::scope(|scope| {
        let other = scope.spawn(|| measure("sizing", &sizing));
        measure("day --devices 2 --member-down", &day)?;
        other.join().ok().context("a panic")?
    })
}

/// The benchmark itself fails if a session is not resumed, or a message is lost or doubled. Its
/// process has files for half of the devices, so a child carries the others.
#[test]
fn the_devices_of_a_killed_member_resume_also_beyond_the_limit_of_files() -> Result<()> {
    let limited = "ulimit -n 520; exec \"$0\" --part day --people 21 --lean --all-online \
                   --devices 2 --kill-member --rounds 1 -o json";
    let report = report("sh", &["-c", limited, env!("CARGO_BIN_EXE_xmpp-bench")])?;
    let runs = list(&report["parts"][0], "runs")?;
    for (case, count) in [("morning", 3), ("snapshot", 3), ("leader killed", 2)] {
        let name = format!("21 online, {case}");
        let run = runs.iter().find(|run| run["case"] == name.as_str());
        let members = run.and_then(|run| run["members"].as_object());
        let members = members.with_context(|| format!("{case}: {report}"))?;
        ensure!(members.len() == count, "{case}: {report}");
        for member in members.values() {
            for figure in "node_cpu_s main_cpu_s node_mib node_peak_mib snapshot_mib".split(' ') {
                ensure!(member[figure].as_f64() > Some(0.0), "{figure}: {member}");
            }
        }
    }

    // Each member had a third of the 42 devices.
    let killed = runs.last().context("a run")?;
    ensure!(killed["resumed"] == 14.0, "{killed}");
    ensure!(killed["resumed_s"].as_f64() > Some(0.0), "{killed}");
    Ok(())
}

/// The soak test itself fails if a message is lost or doubled, or a step of a night fails. Two days
/// are too few for a verdict on growth.
#[test]
fn a_soak_test_repeats_the_day_and_measures_each() -> Result<()> {
    let arguments: Vec<&str> = "--soak --people 20 --for 1s -o json".split(' ').collect();
    let report = report(env!("CARGO_BIN_EXE_xmpp-bench"), &arguments)?;
    let days = list(&report, "days")?;
    ensure!(days.len() == 2, "{report}");
    for day in days {
        for figure in "memory_mib files threads series snapshot_kib store_mib cpu_s".split(' ') {
            ensure!(day[figure].as_f64() > Some(0.0), "{figure}: {day}");
        }
    }
    Ok(())
}

#[test]
fn clients_for_which_the_leader_has_no_files_go_to_other_nodes() -> Result<()> {
    let limited = "ulimit -n 600; exec \"$0\" --scale clients:150 --for 2s --rounds 1 -o json";
    let report = report("sh", &["-c", limited, env!("CARGO_BIN_EXE_xmpp-bench")])?;
    let runs = list(&report["parts"][0], "runs")?;
    ensure!(runs.len() == 3, "{report}");
    for run in runs {
        ensure!(run["case"] == "clients: 150 on 2 nodes", "{run}");
    }
    Ok(())
}

#[test]
fn after_a_fault_of_each_kind_every_pair_has_its_gap_and_nothing_is_lost() -> Result<()> {
    let words = "--kills 2 --rate 300 --freeze 2s -o json";
    let arguments: Vec<&str> = words.split(' ').collect();
    let report = report(env!("CARGO_BIN_EXE_xmpp-bench-failover"), &arguments)?;
    ensure!(report["faults"] == 6, "{report}");
    for figure in ["errors", "unaccounted", "duplicates", "out_of_order"] {
        ensure!(report[figure] == 0, "{report}");
    }
    ensure!(report["sent"] == report["delivered"], "{report}");
    let groups = list(&report, "groups")?;
    ensure!(groups.len() == 6, "{report}");
    for group in groups {
        // Two faults, and three pairs on the node that was hit, three elsewhere.
        ensure!(group["gaps"] == 6, "{group}");
        let longest = group["max_ms"].as_f64().context("a figure")?;
        let ceiling = TIMEOUT.as_secs_f64() * 1000.0;
        ensure!(longest > 0.0 && longest < ceiling, "{group}");
    }
    Ok(())
}

#[test]
fn what_makes_no_sense_is_refused_by_name() -> Result<()> {
    let cases = [
        (
            env!("CARGO_BIN_EXE_xmpp-bench"),
            "--mode window:0",
            "window:N",
        ),
        (env!("CARGO_BIN_EXE_xmpp-bench"), "--for 0s", "--for"),
        (
            env!("CARGO_BIN_EXE_xmpp-bench"),
            "--scale nodes:8",
            "1 to 7",
        ),
        (env!("CARGO_BIN_EXE_xmpp-bench"), "--part builds", "--build"),
        (env!("CARGO_BIN_EXE_xmpp-bench"), "--crowd 16", "--part"),
        (
            env!("CARGO_BIN_EXE_xmpp-bench"),
            "--rooms 1x1@1",
            "ROOMSxOCCUPANTS@RATE",
        ),
        (
            env!("CARGO_BIN_EXE_xmpp-bench-failover"),
            "--kills 0",
            "--kills",
        ),
        (
            env!("CARGO_BIN_EXE_xmpp-bench-failover"),
            "--freeze 3",
            "--freeze",
        ),
    ];
    for (program, words, named) in cases {
        let ran = Command::new(program).args(words.split(' ')).output()?;
        let told = String::from_utf8_lossy(&ran.stderr).into_owned();
        ensure!(ran.status.code() == Some(2), "{words}: {}", ran.status);
        ensure!(told.contains(named), "{words}: {told}");
    }
    Ok(())
}

#[test]
fn single_stanzas_are_followed_through_all_steps() -> Result<()> {
    let arguments = ["--trace", "--mode", "rate:100", "--for", "1s", "-o", "json"];
    let trace = &report(env!("CARGO_BIN_EXE_xmpp-bench"), &arguments)?[0];
    let median = |step: &str| {
        let is_it = |span: &&Value| span["name"].as_str().is_some_and(|it| it.starts_with(step));
        trace["spans"].as_array()?.iter().find(is_it)?["p50_ms"].as_f64()
    };
    for step in ["1", "2", "3", "4", "5", "6", "7"] {
        ensure!(
            Some(0.0) < median(step) && median(step) < median("="),
            "{step}: {trace}"
        );
    }
    ensure!(median("8").is_some(), "{trace}");
    Ok(())
}
