//! `corosync.qdevice:`

use std::sync::LazyLock;

use sfha_core::config::qdevice::{Algorithm, QDEVICE_PORT, Qdevice, Tls, is_host};
use sfha_proto::config::FindingCode;

use crate::reference::Kind;
use crate::render::Written;
use crate::table::value::{choice, number, parsed};
use crate::table::{Key, Table};

const MODEL: &str = "net";

const ALGORITHMS: &[(&str, Algorithm)] = &[("ffsplit", Algorithm::Ffsplit), ("lms", Algorithm::Lms)];

const TLS: &[(&str, Tls)] = &[("off", Tls::Off), ("on", Tls::On), ("required", Tls::Required)];

type Row = Key<Qdevice>;

pub static KEYS: LazyLock<Table<Qdevice>> = LazyLock::new(|| {
    let host = parsed(Kind::Host, FindingCode::BadHost, |text| is_host(text).then(|| text.to_owned()));
    let keys = [
        Row::custom("model", Kind::Words(vec![MODEL]))
            .reads(|_, fields, reader| drop(reader.word(fields, "model", &[MODEL])))
            .writes(|_| Some(Written::text(MODEL))),
        Row::field("host", host, |it| &mut it.host).required(),
        Row::field("port", number(1..=u64::from(u16::MAX)), |it| &mut it.port),
        Row::field("algorithm", choice(ALGORITHMS), |it| &mut it.algorithm),
        Row::field("tls", choice(TLS), |it| &mut it.tls),
    ];
    let (algorithm, tls) = Default::default();
    Table::new(Qdevice { host: String::new(), port: QDEVICE_PORT, algorithm, tls }, keys)
});
