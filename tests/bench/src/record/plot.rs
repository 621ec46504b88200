//! Plots a record: a panel for each figure, a band for each case, and in it a dot for the median of
//! each server, on a line from its lowest round to its highest. The axes are logarithmic, so equal
//! ratios are equally long.

use anyhow::Result;
use plotters::coord::Shift;
use plotters::prelude::*;

use super::{Figure, Record};

type Area<'a> = DrawingArea<SVGBackend<'a>, Shift>;

pub(super) fn svg(record: &Record, figures: &[Figure]) -> Result<String> {
    let (cases, servers, mut svg) = (record.cases(), record.servers(), String::new());
    let band = 9 * (i32::try_from(servers.len())? + 1);
    let height = LEGEND + band * i32::try_from(cases.len())? + AXIS;
    {
        let all =
            SVGBackend::with_string(&mut svg, (WIDTH, height.try_into()?)).into_drawing_area();
        all.fill(&WHITE)?;
        for ((server, colour), column) in servers.iter().zip(COLOURS.iter().cycle()).zip(0..) {
            let x = 16 + 165 * column;
            all.draw(&Circle::new((x, 16), 4, colour.filled()))?;
            all.draw(&Text::new(*server, (x + 9, 11), FONT))?;
        }
        for (case, row) in cases.iter().zip(0..) {
            let top = LEGEND + band * row;
            if row % 2 == 0 {
                all.draw(&Rectangle::new(
                    [(0, top), (WIDTH.try_into()?, top + band)],
                    BLACK.mix(0.05).filled(),
                ))?;
            }
            all.draw(&Text::new(*case, (8, top + band / 2 - 5), FONT))?;
        }
        let panels = all
            .margin(LEGEND, 0, NAMES, 8)
            .split_evenly((1, figures.len()));
        for (area, &figure) in panels.iter().zip(figures) {
            panel(area, record, figure)?;
        }
        all.present()?;
    }
    Ok(svg)
}

fn panel(area: &Area<'_>, record: &Record, figure: Figure) -> Result<()> {
    let (cases, servers) = (record.cases(), record.servers());
    let values = record
        .runs
        .iter()
        .filter_map(|run| run.figures.get(&figure));
    let powers = values
        .filter(|value| **value > 0.0)
        .map(|value| value.log10().floor() as i32);
    let Some((min, max)) = powers.clone().min().zip(powers.max()) else {
        return Ok(());
    };
    // A little wider, or rounding would drop the labels at the ends.
    let range = 0.99 * 10_f64.powi(min)..1.01 * 10_f64.powi(max + 1);
    let mut chart = ChartBuilder::on(area)
        .margin_left(20)
        .margin_right(20)
        .x_label_area_size(AXIS)
        .build_cartesian_2d(range.log_scale(), -(cases.len() as f64)..0.0)?;
    chart
        .configure_mesh()
        .disable_y_mesh()
        .light_line_style(TRANSPARENT)
        .x_labels(8)
        .x_label_formatter(&|value| (*value as f32).to_string())
        .x_desc(figure.label())
        .label_style(FONT)
        .draw()?;
    for (row, case) in cases.iter().enumerate() {
        for (place, (server, colour)) in servers.iter().zip(COLOURS.iter().cycle()).enumerate() {
            let y = -(row as f64) - (place + 1) as f64 / (servers.len() + 1) as f64;
            let rounds: Vec<_> = record
                .values(case, server, figure)
                .into_iter()
                .map(|x| (x, y))
                .collect();
            chart.draw_series([PathElement::new(rounds, colour.stroke_width(2))])?;
            chart.draw_series(
                record
                    .value(case, server, figure)
                    .map(|x| Circle::new((x, y), 4, colour.filled())),
            )?;
        }
    }
    Ok(())
}

const WIDTH: u32 = 960;
const NAMES: i32 = 125;
const LEGEND: i32 = 32;
const AXIS: i32 = 44;
const FONT: (&str, i32) = ("sans-serif", 15);
/// Colours that the colour-blind can tell apart too.
const COLOURS: [RGBColor; 6] = [
    RGBColor(213, 94, 0),
    RGBColor(0, 114, 178),
    RGBColor(86, 180, 233),
    RGBColor(0, 158, 115),
    RGBColor(110, 110, 110),
    RGBColor(204, 121, 167),
];
