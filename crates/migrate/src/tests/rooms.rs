//! The archive switch and the ban reasons of rooms.

use super::*;

#[test]
fn each_format_carries_the_archive_switch_and_the_reasons_of_bans() {
    for is_on in [false, true] {
        let table = format!(
            r#"return {{ ["_data"] = {{ ["persistent"] = true; ["archiving"] = {is_on}; }}; ["b@x.test"] = "outcast";
            ["_affiliation_data"] = {{ ["b@x.test"] = {{ ["reason"] = "spam"; }}; }}; }};"#
        );
        let prosody = folder(&[("muc%2ex%2etest/config/hall.dat", table)]);
        let prosody = read(prosody.path()).expect("a folder");

        let dump = format!(
            r#"{{tables,[{{muc_room,[{{attributes,[name_host,opts]}}]}}]}}.
            {{muc_room,{{<<"hall">>,<<"muc.x.test">>}},[{{mam,{is_on}}},
            {{affiliations,[{{{{<<"b">>,<<"x.test">>,<<>>}},{{outcast,<<"spam">>}}}}]}}]}}."#
        );
        let ejabberd = read_text(dump).expect("a dump");

        let mut writer = Writer::new(Vec::new()).expect("an export begins");
        writer.add(prosody.records[0].clone()).expect("written");
        let own = read_text(writer.finish().expect("an export ends")).expect("a document");

        for read in [prosody, ejabberd, own] {
            let room = &read.of("hall@muc.x.test")[0]["room"];
            assert_eq!(room["ban_reasons"], json!({"b@x.test": "spam"}));
            assert_eq!(room["settings"]["archived"] == false, !is_on);
            read.leaves_out(&[]);
        }
    }
}
