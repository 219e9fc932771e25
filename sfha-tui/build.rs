//! `fl!` reads the catalogues at compile time, which cargo does not notice.

fn main() {
    // `fl!` stores the parsed catalogue under its domain, but looks it up under this name. If they differ, each of its
    // calls parses the catalogue again.
    println!("cargo:rustc-env=CARGO_PKG_NAME=sfha_tui");
    for path in ["i18n.toml", "../i18n", "../i18n/fr/sfha_tui.ftl", "../i18n/en/sfha_tui.ftl"] {
        println!("cargo:rerun-if-changed={path}");
    }
}
