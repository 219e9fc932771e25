//! Every value of what is compared, as a dot: a median hides outliers.

use std::fmt::Write as _;

/// One quantity of several systems.
pub(super) struct Row<'a> {
    pub what: &'a str,
    /// Name of the system and its values, in milliseconds.
    pub systems: Vec<(&'a str, &'a [f64])>,
}

const WIDTH: f64 = 860.0;
/// Where the names end and the scale begins.
const LEFT: f64 = 300.0;
const LINE: f64 = 16.0;
const TOP: f64 = 44.0;

/// Colours that the colour-blind tell apart (Okabe and Ito); ours is the first.
const COLOURS: [&str; 4] = ["#0072b2", "#d55e00", "#e69f00", "#777777"];

/// The scale is logarithmic; what is under a millisecond stands at its beginning.
const DECADES: i32 = 4;

fn x(ms: f64) -> f64 {
    let share = ms.max(1.0).log10() / f64::from(DECADES);
    LEFT + share.min(1.0) * (WIDTH - LEFT - 30.0)
}

/// An SVG of its own, white behind, so that it is legible wherever it is put.
pub(super) fn strips(title: &str, rows: &[Row<'_>]) -> String {
    let lines: usize = rows.iter().map(|row| row.systems.len() + 2).sum();
    let height = TOP + LINE * lines as f64 + 10.0;
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" width=\"{WIDTH}\" \
         height=\"{height}\" font-family=\"sans-serif\" font-size=\"12\" role=\"img\">\n<title>{title}</title>\n\
         <rect width=\"100%\" height=\"100%\" fill=\"#fff\"/>\n"
    );
    for decade in 0..=DECADES {
        let value = 10_f64.powi(decade);
        let label = if decade == 0 { "≤ 1 ms".to_owned() } else { format!("{value:.0}") };
        let _ = writeln!(
            svg,
            "<path d=\"M{0:.1} {1}V{2}\" stroke=\"#ddd\"/><text x=\"{0:.1}\" y=\"{3}\" text-anchor=\"middle\" \
             fill=\"#555\">{label}</text>",
            x(value),
            TOP - 12.0,
            height - 10.0,
            TOP - 20.0
        );
    }
    let mut y = TOP + 4.0;
    for row in rows {
        let _ = writeln!(svg, "<text x=\"10\" y=\"{y}\" font-weight=\"bold\">{}</text>", escaped(row.what));
        for ((name, values), colour) in row.systems.iter().zip(COLOURS) {
            y += LINE;
            let _ = writeln!(svg, "<text x=\"24\" y=\"{y}\" fill=\"{colour}\">{}</text>", escaped(name));
            for value in *values {
                let _ = writeln!(
                    svg,
                    "<circle cx=\"{:.1}\" cy=\"{}\" r=\"4\" fill=\"{colour}\" fill-opacity=\".45\"/>",
                    x(*value),
                    y - 4.0
                );
            }
        }
        y += 2.0 * LINE;
    }
    svg.push_str("</svg>\n");
    svg
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_is_a_dot_where_it_belongs() {
        let rows = [Row { what: "power cut", systems: vec![("sfha", &[0.0, 100.0]), ("a<b", &[1e9])] }];
        let svg = strips("title", &rows);
        assert_eq!(svg.matches("<circle").count(), 3, "{svg}");
        assert!(svg.contains("a&lt;b"), "{svg}");
        assert_eq!((x(0.0), x(100.0), x(1e9)), (LEFT, (LEFT + WIDTH - 30.0) / 2.0, WIDTH - 30.0));
    }
}
