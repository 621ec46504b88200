//! What the revocation of a device does to the invitations of its user.

use super::*;
use xmpp_core::modules::devices;
use xmpp_core::user_agent::{DeviceId, UserAgent};

#[test]
fn revoking_a_device_keeps_a_valid_reset_and_ends_what_the_device_could_have_created() {
    for (has_new_password, reset) in [(false, Some(Permits::Reset)), (true, None)] {
        let mut clients = ann_and_bob();
        let setup = [inviters(&[ANN]), create("reset", ANN, true)];
        expect(&mut clients, &setup.map(|it| (it, Ok(()))));
        execute(&mut clients, "ann", "create-account", "t0ken", true);
        if has_new_password {
            let change = new_password(&clients);
            assert_eq!(clients.configure(&change), Ok(()));
        }
        let ann = clients.harness.router.user("ann").expect("there");
        let login = devices::Login {
            user: jid(ANN),
            generation: ann.generation(),
            agent: UserAgent {
                id: DeviceId(7),
                software: String::new(),
                name: String::new(),
            },
            expected: None,
            used: None,
            invalidate: false,
            issued: None,
        };
        for command in [
            devices::Command::LogIn(Box::new(login)),
            devices::Command::Revoke(jid(ANN), DeviceId(7)),
        ] {
            assert_eq!(clients.configure(&command.into()), Ok(()));
        }
        let left = ["reset", "t0ken"].map(|it| permits(&clients, it));
        assert_eq!(left, [reset, None]);
    }
}
