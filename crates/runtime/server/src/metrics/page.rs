//! Page of metrics. It is built from plain numbers, and `prometheus-client` writes it in the text
//! format of OpenMetrics.

use host::{BUCKETS_US, HistogramCounts};
use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, MetricEncoder, NoLabelSet, text::encode},
    metrics::MetricType,
    registry::Registry,
};
use std::fmt;

/// A page under construction.
#[derive(Debug, Default)]
pub(crate) struct Page {
    families: Vec<Family>,
}

/// Name and value of a label.
pub(crate) type Label<'a> = (&'a str, &'a str);

/// All series with one metric name.
#[derive(Debug)]
pub(crate) struct Family {
    name: &'static str,
    help: &'static str,
    kind: MetricType,
    series: Vec<(Vec<(String, String)>, Value)>,
}

/// Value of a series.
#[derive(Debug)]
pub(crate) enum Value {
    Integer(u64),
    Float(f64),
    Histogram(HistogramCounts),
}

impl Page {
    /// Adds a family of counters. Pass the name without `_total`, because the encoder appends it.
    pub(crate) fn counter(&mut self, name: &'static str, help: &'static str) -> &mut Family {
        self.family(name, help, MetricType::Counter)
    }

    pub(crate) fn gauge(&mut self, name: &'static str, help: &'static str) -> &mut Family {
        self.family(name, help, MetricType::Gauge)
    }

    pub(crate) fn histogram(&mut self, name: &'static str, help: &'static str) -> &mut Family {
        self.family(name, help, MetricType::Histogram)
    }

    /// Appends a label to all series of the families that `write` adds.
    pub(crate) fn with_label(&mut self, (name, value): Label<'_>, write: impl FnOnce(&mut Self)) {
        let first = self.families.len();
        write(self);
        for (labels, _) in self.families[first..].iter_mut().flat_map(|it| &mut it.series) {
            labels.push((name.to_owned(), value.to_owned()));
        }
    }

    pub(crate) fn finish(self) -> String {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(self));
        let mut text = String::new();
        encode(&mut text, &registry).expect("writing to a string cannot fail");
        text
    }

    fn family(&mut self, name: &'static str, help: &'static str, kind: MetricType) -> &mut Family {
        self.families.push(Family { name, help, kind, series: Vec::new() });
        self.families.last_mut().expect("just pushed")
    }
}

impl Family {
    /// Sets the value of a family without labels.
    pub(crate) fn set(&mut self, value: impl Into<Value>) {
        self.add(&[], value);
    }

    pub(crate) fn add(&mut self, labels: &[Label<'_>], value: impl Into<Value>) {
        let labels = labels.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        self.series.push((labels.collect(), value.into()));
    }

    /// Adds a histogram of durations.
    pub(crate) fn add_histogram(&mut self, labels: &[Label<'_>], counts: &HistogramCounts) {
        self.add(labels, Value::Histogram(counts.clone()));
    }
}

impl Collector for Page {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        for Family { name, help, kind, series } in &self.families {
            let mut family = encoder.encode_descriptor(name, help, None, *kind)?;
            for (labels, value) in series {
                if labels.is_empty() {
                    value.encode(*kind, &mut family)?;
                } else {
                    value.encode(*kind, &mut family.encode_family(labels)?)?;
                }
            }
        }
        Ok(())
    }
}

impl Value {
    fn encode(&self, kind: MetricType, encoder: &mut MetricEncoder<'_>) -> fmt::Result {
        match self {
            Self::Histogram(counts) => {
                let bounds = BUCKETS_US.iter().map(|us| *us as f64 / 1e6).chain([f64::INFINITY]);
                let buckets: Vec<(f64, u64)> = bounds.zip(counts.buckets).collect();
                let count = counts.buckets.iter().sum();
                let sum = counts.sum_us as f64 / 1e6;
                encoder.encode_histogram::<NoLabelSet>(sum, count, &buckets, None)
            }
            Self::Integer(value) if matches!(kind, MetricType::Counter) => {
                encoder.encode_counter::<NoLabelSet, _, u64>(value, None)
            }
            Self::Float(value) if matches!(kind, MetricType::Counter) => {
                encoder.encode_counter::<NoLabelSet, _, u64>(value, None)
            }
            Self::Integer(value) => encoder.encode_gauge(value),
            Self::Float(value) => encoder.encode_gauge(value),
        }
    }
}

impl From<u64> for Value {
    fn from(value: u64) -> Self {
        Self::Integer(value)
    }
}

impl From<usize> for Value {
    fn from(value: usize) -> Self {
        Self::Integer(value as u64)
    }
}

impl From<bool> for Value {
    fn from(value: bool) -> Self {
        Self::Integer(value.into())
    }
}

impl From<f64> for Value {
    fn from(value: f64) -> Self {
        Self::Float(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn metrics_page_escapes_label_values() {
        let mut page = Page::default();
        page.gauge("a", "An a").set(7_u64);
        page.counter("b", "Bs").add(&[("x", "q\"\\\n[2J"), ("y", "z")], 1_u64);
        let mut counts = HistogramCounts::default();
        for us in [50, 100, 200, 9_000_000] {
            counts.observe(Duration::from_micros(us));
        }
        page.histogram("c_seconds", "Cs").add_histogram(&[("k", "v")], &counts);
        let text = page.finish();
        for expected in [
            "# TYPE a gauge",
            "a 7",
            "# TYPE b counter",
            "b_total{x=\"q\\\"\\\\\\n[2J\",y=\"z\"} 1",
            "c_seconds_bucket{le=\"0.0001\",k=\"v\"} 2",
            "c_seconds_bucket{le=\"0.00025\",k=\"v\"} 3",
            "c_seconds_bucket{le=\"5.0\",k=\"v\"} 3",
            "c_seconds_bucket{le=\"+Inf\",k=\"v\"} 4",
            "c_seconds_sum{k=\"v\"} 9.00035",
            "c_seconds_count{k=\"v\"} 4",
        ] {
            assert!(text.lines().any(|found| found == expected), "no `{expected}` in:\n{text}");
        }
        assert!(text.ends_with("# EOF\n"));
    }
}
