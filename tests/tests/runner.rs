//! `scripts/test/rust` and `scripts/test/report`, with tests that hang, fail, pass only at the
//! second try, or are costly.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::json;
use xmpp_tests::lab::MissedDeadline;

const TESTS: &str = r#"
mod cluster {
    struct Stuck;
    impl Drop for Stuck {
        fn drop(&mut self) { std::thread::sleep(std::time::Duration::from_secs(600)) }
    }
    #[test]
    fn hangs_in_its_clean_up() {
        use std::os::unix::process::CommandExt;
        let _stuck = Stuck;
        let daemon = ["-c", "sleep 600 & printf $! >daemon"];
        std::process::Command::new("sh").args(daemon).process_group(0).status().unwrap();
    }
    #[test]
    fn is_broken() { panic!("always") }
    fn is_first_try(test: &str) -> bool { std::fs::create_dir(test).is_ok() }
    type Outcome = Result<(), std::fmt::Arguments<'static>>;
    const LATE: Outcome = Err(format_args!("MISSED_DEADLINE"));
    #[test]
    fn is_flaky() { assert!(!is_first_try("flaky"), "at first") }
    #[test]
    fn is_late_always() -> Outcome { LATE }
    #[test]
    fn is_late_once() -> Outcome { if is_first_try("late") { LATE } else { Ok(()) } }
    #[test]
    fn is_late_with_a_panic() -> Outcome {
        if !is_first_try("panic") { return Ok(()) }
        let _ = std::thread::spawn(|| panic!("in a task")).join();
        LATE
    }
    #[test]
    fn loses_a_message_once() -> Outcome {
        if is_first_try("loss") { Err(format_args!("not within 20s: traffic flows")) } else { Ok(()) }
    }
    #[test]
    #[ignore = "too slow"]
    fn is_ignored() {}
    #[test]
    fn passes() {}
}
"#;

/// Compiles tests, and lists their executable in the file `artifacts`.
fn compile(directory: &Path, source: &str) -> Result<()> {
    let at = |name: &str| directory.join(name);
    fs::write(at("sample.rs"), source)?;
    fs::write(at("Cargo.toml"), r#"name = "xmpp-tests""#)?;
    let mut rustc = Command::new("rustc");
    rustc.args(["--edition=2024", "--test", "--out-dir"]);
    ensure!(rustc.args([at(""), at("sample.rs")]).status()?.success());
    let artifact = json!({"executable": at("sample"), "manifest_path": at("Cargo.toml"), "profile": {"test": true}});
    fs::write(at("artifacts"), artifact.to_string())?;
    Ok(())
}

#[test]
fn a_hanging_test_is_killed_and_only_a_missed_deadline_gets_a_second_try() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let at = |name: &str| dir.path().join(name);
    let directory = "logs".into();
    let late = MissedDeadline { directory }.to_string();
    compile(dir.path(), &TESTS.replace("MISSED_DEADLINE", &late))?;
    fs::write(at("steps"), "clusters 1 0\ncrashed 9 0\n")?;

    let script = "\"$0/test/rust\" clusters artifacts clusters.xml || \"$0/test/report\" .";
    let ran = Command::new("sh")
        .args([
            "-c",
            script,
            concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts"),
        ])
        .envs([
            ("XMPP_TEST_TIMEOUT", "5"),
            ("XMPP_TEST_JOBS", "1"),
            ("XMPP_TEST_FILTER", ""),
            ("CI", ""),
        ])
        .current_dir(&dir)
        .output()?;
    ensure!(!ran.status.success(), "{ran:?}");
    let table = String::from_utf8_lossy(&ran.stdout).replace("xmpp-tests::cluster::", "");
    for part in [
        "Not run:\n  is_ignored: too slow",
        &format!("Second try:\n  is_late_always: {late}\n  is_late_once: {late}\n\n"),
        "Failed:\n  hangs_in_its_clean_up: timeout after",
        "  is_broken: always\n  is_flaky: at first\n  is_late_always: ",
        "  is_late_with_a_panic: in a task\n",
        "  loses_a_message_once: not within 20s: traffic flows\n  crashed: exit code 9",
        "\n2 passed, 7 failed\n",
    ] {
        ensure!(table.contains(part), "{part}: {ran:?}");
    }
    let daemon = fs::read_to_string(at("daemon"))?;
    ensure!(!Path::new("/proc").join(daemon).exists());
    Ok(())
}

const SIZED_TESTS: &str = r#"
#[test]
fn cheap() {}
#[test]
fn large() {}
#[test]
fn seeded() { std::fs::write("seeds", std::env::var("SEEDS").unwrap_or("all".into())).unwrap() }
"#;

#[test]
fn costly_tests_are_reduced_or_left_out_by_size_and_part() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let at = |name: &str| dir.path().join(name);
    compile(dir.path(), SIZED_TESTS)?;
    fs::create_dir(at("tests"))?;
    let costly = "# A comment.\n\nxmpp-tests::large\nxmpp-tests::seeded SEEDS=2\n";
    fs::write(at("tests/costly.txt"), costly)?;
    let run = |size, parts| {
        Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/test/rust"))
            .args(["unit", "artifacts", "unit.xml"])
            .envs([
                ("XMPP_TEST_SIZE", size),
                ("XMPP_PARTS", parts),
                ("XMPP_TEST_FILTER", ""),
            ])
            .current_dir(&dir)
            .output()
    };

    for (size, parts, runs_large, seeds) in [
        ("small", "1,2,3,4", false, "2"),
        ("full", "1,2,3,4", true, "all"),
        ("full", "core,1", true, "2"),
        ("full", "core,2", false, "all"),
    ] {
        let ran = run(size, parts)?;
        ensure!(ran.status.success(), "{ran:?}");
        let results = fs::read_to_string(at("unit.xml"))?;
        ensure!(results.contains("::cheap"), "{results}");
        ensure!(results.contains("::large") == runs_large, "{results}");
        ensure!(fs::read_to_string(at("seeds"))? == seeds);
    }

    fs::write(at("tests/costly.txt"), "xmpp-tests::renamed\n")?;
    let ran = run("full", "core")?;
    let error = String::from_utf8_lossy(&ran.stderr);
    ensure!(
        !ran.status.success() && error.contains("xmpp-tests::renamed"),
        "{ran:?}"
    );
    Ok(())
}

const SEEDED_TESTS: &str = r#"
#[path = "SEEDS_FILE"]
mod seeds;
#[test]
fn fixed() {}
#[test]
fn broken() { panic!("always") }
#[test]
fn generated() { seeds::chosen(0..2).for_each(|seed| assert_ne!(seed, 6)) }
#[test]
fn property() {
    let seed = std::env::var("PROPTEST_RNG_SEED").unwrap();
    eprintln!("PROPTEST_RNG_SEED={seed}");
    std::fs::write("property", seed).unwrap();
}
"#;

#[test]
fn only_generated_tests_get_new_seeds_and_only_on_request() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let seeds = root.join("seeds.rs").display().to_string();
    compile(dir.path(), &SEEDED_TESTS.replace("SEEDS_FILE", &seeds))?;
    let run = |suite, seeds| -> Result<[String; 2]> {
        let ran = Command::new(root.join("../scripts/test/rust"))
            .args([suite, "artifacts", "results.xml"])
            .envs([("XMPP_SEEDS", seeds), ("XMPP_TEST_JOBS", "1")])
            .env_remove("XMPP_TEST_FILTER")
            .env_remove("PROPTEST_RNG_SEED")
            .current_dir(&dir)
            .output()?;
        let output = String::from_utf8(ran.stdout)?;
        let results = output.lines().filter_map(|line| {
            let (status, name) = line.split_once(" CPU  xmpp-tests::")?;
            Some(format!("{name} {}", status.split(' ').next()?))
        });
        let seed = fs::read_to_string(dir.path().join("property"))?;
        Ok([Vec::from_iter(results).join(", "), seed])
    };

    let usual = "broken FAILED, fixed ok, generated ok, property ok";
    assert_eq!(run("unit", "0..2")?, [usual, "1"]);
    let new = "broken FAILED, generated[5] ok, property[5] ok, generated[6] FAILED, property[6] ok";
    assert_eq!(run("generated", "5..7")?, [new, "6"]);
    Ok(())
}

#[test]
fn the_report_names_costly_tests_without_failing() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let case = |name: &str, cpu: u32| {
        format!("<testcase name='{name}'><property name='costly' value='{cpu}'/></testcase>")
    };
    let suite = format!(
        "<suite>{}{}<testcase name='c'/></suite>",
        case("a", 11),
        case("b", 25)
    );
    fs::write(dir.path().join("steps"), "unit 0 1\n")?;
    fs::write(dir.path().join("unit.xml"), suite)?;

    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/test/report");
    let ran = Command::new(script).arg(dir.path()).output()?;
    let report = String::from_utf8(ran.stdout)?;
    let end = "tests/costly.txt:\n  b: 25 s\n  a: 11 s\n\n3 passed, 0 failed\n";
    ensure!(ran.status.success() && report.ends_with(end), "{report}");
    Ok(())
}

#[test]
fn the_report_adds_up_the_cpu_time_of_each_tier() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let case = |tier: &str, cpu: u32| {
        format!(
            "<testcase name='{tier}'><property name='tier' value='{tier}'/>\
             <property name='cpu' value='{cpu}'/></testcase>"
        )
    };
    let suite = |core, part| format!("<suite>{}{}</suite>", case("core", core), case("2", part));
    for (name, text) in [
        ("steps", "checks 0 1\nsystem 0 1\ne2e 0 1\n"),
        ("checks.cpu", "7 2"),
        ("system.cpu", "100 0"),
        ("system.xml", &suite(50, 30)),
        // Pods are not descendants of the step, so only the stories know their time.
        ("e2e.cpu", "1 0"),
        ("e2e.xml", &suite(5, 9000)),
    ] {
        fs::write(dir.path().join(name), text)?;
    }

    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/test/report");
    let ran = Command::new(script).arg(dir.path()).output()?;
    ensure!(ran.status.success(), "{ran:?}");

    let tiers = r"\nchecks +9 s +\d+ s\ncore +75 s +\d+ s\npart 2 +9030 s +\d+ s +over budget\n";
    let report = String::from_utf8(ran.stdout)?;
    ensure!(regex::Regex::new(tiers)?.is_match(&report), "{report}");
    Ok(())
}
