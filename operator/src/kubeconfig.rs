//! Connects to the API server as kubectl would: by the kubeconfig, kubectl's options, and the
//! variables for proxies.
//!
//! In a pod without a kubeconfig, the pod's service account takes its place. The API server is then
//! reached directly, because a proxy in a pod's variables is meant for the world outside.

mod proxied;

use std::env;
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use clap::Args;
use jiff::SignedDuration;
use kube::config::{
    AuthInfo, Cluster, Context, Kubeconfig, NamedAuthInfo, NamedCluster, NamedContext,
};
use kube::{Client, Config};
use tokio::time::timeout;
use tower::{BoxError, service_fn};
use xmpp_net::proxy::{Convention, Proxies, Proxy};

/// kubectl's options that select the API server and the identity.
#[derive(Args, Debug, Default)]
pub struct Options {
    /// The kubeconfig context. Default: the current context.
    #[arg(long, global = true, value_name = "CONTEXT")]
    context: Option<String>,
    /// The kubeconfig file. Default: $KUBECONFIG, then ~/.kube/config, then the pod's service
    /// account.
    #[arg(long, global = true, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
    /// The kubeconfig cluster. Default: that of the context.
    #[arg(long, value_name = "NAME")]
    cluster: Option<String>,
    /// The kubeconfig user. Default: that of the context. After `app`, the option belongs to that
    /// command.
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// URL of the API server.
    #[arg(short, long, value_name = "URL")]
    server: Option<String>,
    /// CAs that verify the API server's certificate.
    #[arg(long, value_name = "FILE")]
    certificate_authority: Option<String>,
    /// Name for which the API server's certificate must be valid. Default: the host in its URL.
    #[arg(long, value_name = "NAME")]
    tls_server_name: Option<String>,
    /// Do not verify the API server's certificate, which is insecure.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    insecure_skip_tls_verify: Option<bool>,
    /// Bearer token for the API server.
    #[arg(long, value_name = "TOKEN")]
    token: Option<String>,
    /// Client certificate for the API server.
    #[arg(long, value_name = "FILE")]
    client_certificate: Option<String>,
    /// Private key of the client certificate.
    #[arg(long, value_name = "FILE")]
    client_key: Option<String>,
    /// User or service account to impersonate.
    #[arg(long = "as", value_name = "USER")]
    as_user: Option<String>,
    /// Group to impersonate. Can be repeated.
    #[arg(long, value_name = "GROUP")]
    as_group: Vec<String>,
    /// UID to impersonate.
    #[arg(long, value_name = "UID")]
    as_uid: Option<String>,
    /// Time to wait for each response of the API server, such as 30s. Default: no limit.
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    request_timeout: Option<Duration>,
    /// Cache directory, for the commands that run kubectl.
    #[arg(long, value_name = "DIR")]
    cache_dir: Option<String>,
    /// Ask for uncompressed responses, in the commands that run kubectl.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    disable_compression: Option<bool>,
}

/// An API server, and the way to it.
#[derive(Debug)]
pub struct Connection {
    /// The server's URL, the credentials, and the default namespace.
    pub config: Config,
    proxy: Option<Proxy>,
    request_timeout: Option<Duration>,
}

impl Options {
    /// The options that were given, as arguments for kubectl.
    pub fn arguments(&self) -> Vec<OsString> {
        let timeout = self
            .request_timeout
            .map(|it| format!("{}ms", it.as_millis()));
        let switch = |value: Option<bool>| value.map(|it| it.to_string());
        let single = [
            ("context", &self.context),
            ("cluster", &self.cluster),
            ("user", &self.user),
            ("server", &self.server),
            ("certificate-authority", &self.certificate_authority),
            ("tls-server-name", &self.tls_server_name),
            (
                "insecure-skip-tls-verify",
                &switch(self.insecure_skip_tls_verify),
            ),
            ("token", &self.token),
            ("client-certificate", &self.client_certificate),
            ("client-key", &self.client_key),
            ("as", &self.as_user),
            ("as-uid", &self.as_uid),
            ("request-timeout", &timeout),
            ("cache-dir", &self.cache_dir),
            ("disable-compression", &switch(self.disable_compression)),
        ];

        let single = single
            .iter()
            .filter_map(|(name, value)| Some((*name, value.as_ref()?)));
        let groups = self.as_group.iter().map(|it| ("as-group", it));
        let texts = single
            .chain(groups)
            .map(|(name, value)| format!("--{name}={value}").into());
        let file = self
            .kubeconfig
            .iter()
            .flat_map(|it| ["--kubeconfig".into(), it.into()]);
        file.chain(texts).collect()
    }

    /// Reads the configuration. Sends nothing yet.
    ///
    /// # Errors
    /// The kubeconfig cannot be read, or lacks what it or an option names.
    pub fn load(&self) -> anyhow::Result<Connection> {
        let (config, proxy) = match self.load_kubeconfig() {
            Ok(loaded) => loaded,
            Err(error) if self.names_server() => return Err(error),
            Err(error) => {
                let mut config = Config::incluster().map_err(|_| error)?;
                self.override_user(&mut config.auth_info);
                (config, None)
            }
        };
        Ok(Connection {
            config,
            proxy,
            request_timeout: self.request_timeout.filter(|it| !it.is_zero()),
        })
    }

    /// Whether an option rules out the service account of a pod.
    fn names_server(&self) -> bool {
        let names = [
            &self.context,
            &self.cluster,
            &self.user,
            &self.server,
            &self.certificate_authority,
            &self.tls_server_name,
        ];
        self.kubeconfig.is_some() || names.iter().any(|it| it.is_some())
    }

    fn load_kubeconfig(&self) -> anyhow::Result<(Config, Option<Proxy>)> {
        let (context, mut cluster, mut user) = self.select(self.read()?)?;
        self.override_user(&mut user);
        self.override_cluster(&mut cluster, &mut user)?;

        let named = cluster.proxy_url.clone().filter(|it| !it.is_empty());
        let config = config_of(context, cluster, user)?;
        // `NO_PROXY` does not apply to the proxy of a kubeconfig.
        let proxy = match named {
            Some(url) => Some(Proxy::parse(&url).context("the cluster's proxy-url is not a URL")?),
            None => {
                let url = &config.cluster_url;
                let (scheme, host) = url.scheme_str().zip(url.host()).unwrap_or_default();
                let proxies = Proxies::from_env(Convention::Kubectl);
                proxies.select(scheme, host, url.port_u16()).cloned()
            }
        };
        Ok((config, proxy))
    }

    /// The merged files. Only one that `--kubeconfig` names must exist.
    fn read(&self) -> anyhow::Result<Kubeconfig> {
        if let Some(file) = &self.kubeconfig {
            return Ok(Kubeconfig::read_from(file)?);
        }
        let files = match env::var_os("KUBECONFIG").filter(|it| !it.is_empty()) {
            Some(list) => env::split_paths(&list).collect(),
            None => Vec::from_iter(env::home_dir().map(|it| it.join(".kube/config"))),
        };
        let mut files = files.iter().filter(|it| it.exists());
        files.try_fold(Kubeconfig::default(), |all, file| {
            Ok(all.merge(Kubeconfig::read_from(file)?)?)
        })
    }

    /// The entries that the options and the current context name.
    fn select(&self, all: Kubeconfig) -> anyhow::Result<(Context, Cluster, AuthInfo)> {
        let current = all.current_context.filter(|it| !it.is_empty());
        let context = match self.context.as_ref().or(current.as_ref()) {
            Some(name) => {
                let found = all.contexts.into_iter().find(|it| it.name == *name);
                let found = found.and_then(|it| it.context);
                found.with_context(|| format!("there is no context {name}"))?
            }
            None if self.server.is_some() || self.cluster.is_some() => Context::default(),
            None => bail!("there is no file with a current context"),
        };

        let name = self.cluster.as_ref().unwrap_or(&context.cluster);
        let cluster = all.clusters.into_iter().find(|it| it.name == *name);
        let cluster = match cluster.and_then(|it| it.cluster) {
            Some(cluster) => cluster,
            None if self.cluster.is_none() && self.server.is_some() => Cluster::default(),
            None => bail!("there is no cluster {name}"),
        };

        let name = self.user.as_ref().or(context.user.as_ref());
        let user = all.auth_infos.into_iter().find(|it| Some(&it.name) == name);
        if let (None, Some(name)) = (&user, &self.user) {
            bail!("there is no user {name}");
        }
        let user = user.and_then(|it| it.auth_info).unwrap_or_default();
        Ok((context, cluster, user))
    }

    fn override_user(&self, user: &mut AuthInfo) {
        if self.token.is_some() || self.client_certificate.is_some() {
            user.exec = None;
            user.auth_provider = None;
        }
        if let Some(token) = &self.token {
            user.token = Some(token.clone().into());
            user.token_file = None;
            user.username = None;
        }
        if let Some(file) = &self.client_certificate {
            user.client_certificate = Some(file.clone());
            user.client_certificate_data = None;
        }
        if let Some(file) = &self.client_key {
            user.client_key = Some(file.clone());
            user.client_key_data = None;
        }

        if self.as_user.is_some() {
            user.impersonate.clone_from(&self.as_user);
        }
        if self.as_uid.is_some() {
            user.impersonate_uid.clone_from(&self.as_uid);
        }
        if !self.as_group.is_empty() {
            user.impersonate_groups = Some(self.as_group.clone());
        }
    }

    fn override_cluster(&self, cluster: &mut Cluster, user: &mut AuthInfo) -> anyhow::Result<()> {
        let is_insecure = self.insecure_skip_tls_verify == Some(true);
        if is_insecure && self.certificate_authority.is_some() {
            bail!("--certificate-authority and --insecure-skip-tls-verify exclude each other");
        }
        if is_insecure || self.certificate_authority.is_some() {
            cluster.insecure_skip_tls_verify = Some(is_insecure);
            cluster
                .certificate_authority
                .clone_from(&self.certificate_authority);
            cluster.certificate_authority_data = None;
        }
        if self.server.is_some() || self.tls_server_name.is_some() {
            cluster.tls_server_name.clone_from(&self.tls_server_name);
        }

        if let Some(server) = &self.server {
            let url = match server.contains("://") {
                true => server.clone(),
                false => format!("https://{server}"),
            };
            if !url.to_ascii_lowercase().starts_with("https://") {
                *user = without_credentials(std::mem::take(user));
            }
            cluster.server = Some(url);
        }
        Ok(())
    }
}

impl Connection {
    /// The client.
    ///
    /// # Errors
    /// A certificate, a credential or the kind of proxy cannot be used.
    pub fn client(self) -> anyhow::Result<Client> {
        // The library would panic at a header that it cannot write.
        let user = serde_json::to_value(&self.config.auth_info)?;
        if user["token"]
            .as_str()
            .is_some_and(|it| it.contains(char::is_control))
        {
            bail!("the token contains a line break or another control character");
        }

        let client = match &self.proxy {
            Some(proxy) => proxied::client(&self.config, proxy)?,
            None => Client::try_from(self.config)?,
        };
        let Some(limit) = self.request_timeout else {
            return Ok(client);
        };

        let namespace = client.default_namespace().to_owned();
        let limited = service_fn(move |request| {
            let client = client.clone();
            async move {
                match timeout(limit, client.send(request)).await {
                    Ok(response) => response.map_err(BoxError::from),
                    Err(_) => Err(anyhow!("--request-timeout has expired").into_boxed_dyn_error()),
                }
            }
        });
        Ok(Client::new(limited, namespace))
    }
}

/// The library's configuration for these entries, without a proxy.
fn config_of(context: Context, mut cluster: Cluster, user: AuthInfo) -> anyhow::Result<Config> {
    // Without a proxy in the cluster, the library would read `HTTPS_PROXY`, and refuse some values.
    let proxy_url = cluster.proxy_url.replace("http://unused".to_owned());
    // All three entries have the empty name.
    let context = Context {
        cluster: String::new(),
        user: Some(String::new()),
        ..context
    };
    let mut config = Config::try_from(Kubeconfig {
        current_context: Some(String::new()),
        contexts: vec![NamedContext {
            context: Some(context),
            ..NamedContext::default()
        }],
        clusters: vec![NamedCluster {
            cluster: Some(cluster),
            ..NamedCluster::default()
        }],
        auth_infos: vec![NamedAuthInfo {
            auth_info: Some(user),
            ..NamedAuthInfo::default()
        }],
        ..Kubeconfig::default()
    })?;

    config.proxy_url = None;
    let plugin = config.auth_info.exec.as_mut();
    if let Some(told) = plugin.and_then(|it| it.cluster.as_mut()) {
        told.proxy_url = proxy_url;
    }
    Ok(config)
}

/// Like kubectl, a server without TLS learns only whom to impersonate.
fn without_credentials(user: AuthInfo) -> AuthInfo {
    AuthInfo {
        impersonate: user.impersonate,
        impersonate_uid: user.impersonate_uid,
        impersonate_groups: user.impersonate_groups,
        impersonate_user_extra: user.impersonate_user_extra,
        ..AuthInfo::default()
    }
}

/// Reads a number of seconds, or a duration such as `1m30s`.
fn duration(text: &str) -> Result<Duration, &'static str> {
    if let Ok(seconds) = text.parse::<u32>() {
        return Ok(Duration::from_secs(seconds.into()));
    }
    let parsed = text.parse::<SignedDuration>().ok();
    let parsed = parsed.and_then(|it| Duration::try_from(it).ok());
    parsed.ok_or("specify a duration such as 30s or 2m, or 0 for no limit")
}
