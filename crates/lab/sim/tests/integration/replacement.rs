//! A node returns with an empty disk, and replaces its former self.
