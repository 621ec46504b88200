//! Sealed files, also those of another implementation: who can open them, and what is noticed.

use base64::Engine as _;
use proptest::prelude::*;

use super::*;

/// Little work, since tests are not optimised.
const QUICK: u8 = 4;

fn passphrase(text: &str) -> SecretString {
    text.to_owned().into()
}

fn sealed(lock: &Lock, content: &[u8]) -> Vec<u8> {
    let mut sealer = seal_with(Vec::new(), lock, QUICK).expect("begins");
    sealer.write_all(content).expect("a vector takes all");
    sealer.finish().expect("a vector takes all")
}

fn opened(mut file: &[u8], key: &Key) -> Result<Vec<u8>, String> {
    let mut open = || -> Result<Vec<u8>, BackupError> {
        let header = Header::read(&mut file)?;
        let mut content = Vec::new();
        header.open(file, key)?.read_to_end(&mut content)?;
        Ok(content)
    };
    open().map_err(|error| error.to_string())
}

#[test]
fn a_passphrase_opens_what_it_sealed_and_no_other_does() {
    let file = sealed(&Lock::Passphrase(passphrase("correct")), b"content");
    let open = |text: &str| opened(&file, &Key::Passphrase(passphrase(text)));
    assert_eq!(open("correct").as_deref(), Ok(&b"content"[..]));
    assert_eq!(open("Correct"), Err("the passphrase is wrong".to_owned()));
}

#[test]
fn each_recipient_opens_a_file_and_nobody_else() {
    let [ann, bob, eve] = [(); 3].map(|()| Identity::generate().expect("random numbers"));
    let lock = Lock::Recipients(vec![ann.recipient(), bob.recipient()]);
    let file = sealed(&lock, b"content");
    for (identity, opens) in [(ann, true), (bob, true), (eve, false)] {
        // As it is written to a file and read again.
        let text = format!(
            "# public key: {}\n{}\n",
            identity.recipient(),
            *identity.expose()
        );
        let key = Key::Identities(identities(&text).expect("a key"));
        assert_eq!(opened(&file, &key).is_ok(), opens);
    }
    let key = Key::Passphrase(passphrase("correct"));
    assert_eq!(
        opened(&file, &key),
        Err("the backup needs a key, not a passphrase".to_owned())
    );
}

#[test]
fn every_length_comes_back_and_a_cut_file_does_not_open() {
    let (lock, key) = (
        Lock::Passphrase(passphrase("p")),
        Key::Passphrase(passphrase("p")),
    );
    const CHUNK: usize = 64 * 1024;
    for length in [0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 2 * CHUNK, 2 * CHUNK + 1] {
        let content: Vec<u8> = (0..length).map(|at| (at / 7) as u8).collect();
        let file = sealed(&lock, &content);
        assert_eq!(opened(&file, &key).as_deref(), Ok(&content[..]), "{length}");
        for cut in [1, 17, CHUNK + 16, CHUNK + 17]
            .into_iter()
            .filter(|cut| *cut < file.len())
        {
            assert!(
                opened(&file[..file.len() - cut], &key).is_err(),
                "{length} - {cut}"
            );
        }
        assert!(
            opened(&[&file[..], b"x"].concat(), &key).is_err(),
            "{length} + 1"
        );
    }
}

#[test]
fn any_changed_bit_is_noticed() {
    let (lock, key) = (
        Lock::Passphrase(passphrase("p")),
        Key::Passphrase(passphrase("p")),
    );
    let file = sealed(&lock, b"content");
    for at in 0..file.len() {
        let mut changed = file.clone();
        changed[at] ^= 1;
        assert!(opened(&changed, &key).is_err(), "byte {at}");
    }
}

#[test]
fn a_text_that_is_no_key_is_told_so() {
    let identity = Identity::generate().expect("random numbers");
    assert_eq!(
        identity.expose().parse::<Recipient>(),
        Err(KeyError::Private)
    );
    let zeros = bech32::encode::<bech32::Bech32>(bech32::Hrp::parse_unchecked("age"), &[0; 32]);
    for (text, error) in [
        ("ssh-ed25519 AAAA", KeyError::Unsupported),
        ("age1yubikey1qqqq", KeyError::Unsupported),
        (&zeros.expect("short"), KeyError::Weak),
    ] {
        assert_eq!(text.parse::<Recipient>(), Err(error), "{text}");
    }
    let plug_in = "AGE-PLUGIN-YUBIKEY-1QQQQ\n";
    assert_eq!(identities(plug_in).err(), Some(KeyError::Unsupported));
    assert_eq!(
        identities(&format!("{plug_in}{IDENTITY}")).map(|all| all.len()),
        Ok(1)
    );
    let mut other = identity.recipient().to_string();
    let last = other.pop().expect("is long");
    other.push(if last == 'q' { 'p' } else { 'q' });
    assert_eq!(other.parse::<Recipient>(), Err(KeyError::Recipient));
    for text in ["", "# nothing\n", "age1\n"] {
        assert_eq!(identities(text).err(), Some(KeyError::Identity), "{text}");
    }
}

proptest! {
    #[test]
    fn no_header_makes_reading_panic(tail in "(-> (scrypt|X25519) [A-Za-z0-9+/ ]{0,50}\n[A-Za-z0-9+/]{0,65}\n){0,3}(--- [A-Za-z0-9+/]{0,50}\n)?") {
        let key = Key::Passphrase(passphrase("p"));
        let _ = opened(format!("{FIRST}{tail}").as_bytes(), &key);
    }
}

/// Another implementation (pyrage 1.4.0) has sealed it for two keys, and added a stanza that nobody
/// knows.
#[test]
fn a_file_of_another_implementation_opens() {
    let file = base64::prelude::BASE64_STANDARD.decode(FOR_KEYS);
    let key = Key::Identities(identities(IDENTITY).expect("a key"));
    let content = opened(&file.expect("Base64"), &key);
    assert_eq!(content.as_deref(), Ok(&b"content of age"[..]));
}

const IDENTITY: &str = "AGE-SECRET-KEY-19EUXDF29HT20CS7FKJNSPRC8M5NCCX2V4998EYKYGC6E6MV4070SXSSU4G";
const FOR_KEYS: &str = concat!(
    "YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSA2cWRGVHlpN3J1RW5rajJkUmdkaFVUMHE0YkdFSGhRV3VMZmNZSVo0",
    "UVc4Cm9ZdEgrQVRrcEJTcG85cUozYjhUbTFvYk5qa000TzVKczNNbUt6Z2YyOW8KLT4gWDI1NTE5IGtYNndQUVk1MFA1VXZ2",
    "MHNRZGNkOFN4eVp4eUtSOUdPdkNVQ0ZObU44RkUKSHNLMHlWVUtKQi9tbG05eTlKUk02bjBsNi96bk1EaWRRWnlqczYwUmFT",
    "ZwotPiBGTWlaLWdyZWFzZSA4MF07bGIjIGtoOGpMZGZVCnRDTll6TFQ0R25ocGdRRERqRFBYKzlvSTZkMU5ZWWlZS2lMdisy",
    "cjdLUy9zQXhML3lHNGhZVjZKM3hVQ0NTeVUKZ0M0ajBqVWk3eENzVVR2V2dWc0t1bmlOdmlVMU5BL2hIZFhEMm44MUI0L1RI",
    "bEo5Y1EKLS0tIFJiZFVNTEN2YUM1bFYzblFqNlBGYzQ2c2E2azRUaWU0V2hab2dKOHZGT00Kvnuf5F5wIBW0sHq68i3Lgp0r",
    "pU71c7CyQ6hWIt651bQVPadYF3Q/+hJnsMw0wQ==",
);
