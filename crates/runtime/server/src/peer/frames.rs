//! Framing: a length in four bytes, followed by that many bytes, which only `Host` interprets.

use super::{PeerError, Step};
use bytes::{Buf, Bytes, BytesMut};
use std::time::Duration;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    sync::Notify,
};

/// Maximum buffer space that is reserved ahead of the received data. So a large length prefix alone
/// cannot cause a large allocation.
const READ_AHEAD_BYTES: usize = 64 * 1024;
/// Frames up to this size are copied into a batch and sent together. Larger frames are written
/// directly.
const COPIED_BYTES_MAX: usize = 16 * 1024;
/// Size at which a batch is written.
const BATCH_BYTES_MAX: usize = 64 * 1024;
/// Size of one write to TLS. Each write must complete within the stall timeout.
const CHUNK_BYTES: usize = 64 * 1024;
const LEN_BYTES: usize = 4;

/// Splits the received data into frames.
pub(crate) struct FrameReader<R> {
    source: R,
    buffer: BytesMut,
    frame_bytes_max: usize,
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    pub(crate) fn new(source: R, frame_bytes_max: usize) -> Self {
        Self { source, buffer: BytesMut::new(), frame_bytes_max }
    }

    /// Reads the next frame; `None` if the other side closed the connection between two frames. The
    /// future can be dropped without loss of data.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>, PeerError> {
        self.next_with_progress(|| {}).await
    }

    /// Like `next`, and calls `progress` whenever bytes have continued an incomplete frame.
    pub(crate) async fn next_with_progress(
        &mut self,
        mut progress: impl FnMut(),
    ) -> Result<Option<Bytes>, PeerError> {
        loop {
            if let Some(frame) = self.next_buffered() {
                return Ok(Some(frame));
            }
            let wanted = match self.frame_len()? {
                Some(len) => LEN_BYTES + len - self.buffer.len(),
                None => READ_AHEAD_BYTES,
            };
            self.buffer.reserve(wanted.clamp(1024, READ_AHEAD_BYTES));
            let read = self.source.read_buf(&mut self.buffer).await;
            match read.map_err(PeerError::at(Step::Frames))? {
                0 if self.buffer.is_empty() => return Ok(None),
                0 => return Err(PeerError::ClosedByPeer),
                len if len < self.buffer.len() => progress(),
                _ => {}
            }
        }
    }

    /// Takes the next frame if it has been read completely. `next` reports an invalid length.
    pub(crate) fn next_buffered(&mut self) -> Option<Bytes> {
        let len = self.frame_len().ok()?.filter(|len| self.buffer.len() >= LEN_BYTES + len)?;
        self.buffer.advance(LEN_BYTES);
        Some(self.buffer.split_to(len).freeze())
    }

    /// Size of the data that has been read but not taken.
    pub(crate) fn buffered_bytes(&self) -> usize {
        self.buffer.len()
    }

    fn frame_len(&self) -> Result<Option<usize>, PeerError> {
        let Some(len) = self.buffer.first_chunk::<LEN_BYTES>() else { return Ok(None) };
        let len = u32::from_be_bytes(*len);
        let bytes_max = self.frame_bytes_max;
        match usize::try_from(len) {
            Ok(bytes) if (1..=bytes_max).contains(&bytes) => Ok(Some(bytes)),
            _ => Err(PeerError::FrameSize { bytes: len.into(), bytes_max }),
        }
    }
}

/// Writes frames, and sends small ones together.
pub(crate) struct FrameWriter<W> {
    sink: W,
    batch: Vec<u8>,
    /// Maximum time for which the other side may accept no data.
    stall_timeout: Duration,
}

impl<W: AsyncWrite + Unpin> FrameWriter<W> {
    pub(crate) fn new(sink: W, stall_timeout: Duration) -> Self {
        Self { sink, batch: Vec::new(), stall_timeout }
    }

    /// Writes the available frames now and after each notification, until the connection fails.
    pub(crate) async fn run(
        mut self,
        frames_ready: &Notify,
        mut next: impl FnMut() -> Option<Bytes>,
    ) -> PeerError {
        loop {
            if let Err(error) = self.write(&mut next).await {
                return error;
            }
            frames_ready.notified().await;
        }
    }

    /// Writes all frames that are available now.
    pub(crate) async fn write(
        &mut self,
        mut next: impl FnMut() -> Option<Bytes>,
    ) -> Result<(), PeerError> {
        let mut has_frames = false;
        while let Some(frame) = next() {
            has_frames = true;
            let len = u32::try_from(frame.len()).expect("the host bounds its frames");
            self.batch.extend_from_slice(&len.to_be_bytes());
            if frame.len() <= COPIED_BYTES_MAX {
                self.batch.extend_from_slice(&frame);
                if self.batch.len() >= BATCH_BYTES_MAX {
                    self.write_batch().await?;
                }
            } else {
                self.write_batch().await?;
                write_chunks(&mut self.sink, &frame, self.stall_timeout).await?;
            }
        }
        if has_frames {
            self.write_batch().await?;
            // An idle link keeps no buffer.
            self.batch = Vec::new();
            with_timeout(self.stall_timeout, self.sink.flush()).await?;
        }
        Ok(())
    }

    async fn write_batch(&mut self) -> Result<(), PeerError> {
        write_chunks(&mut self.sink, &self.batch, self.stall_timeout).await?;
        self.batch.clear();
        Ok(())
    }
}

async fn write_chunks<W: AsyncWrite + Unpin>(
    sink: &mut W,
    mut bytes: &[u8],
    stall_timeout: Duration,
) -> Result<(), PeerError> {
    while !bytes.is_empty() {
        let chunk = &bytes[..bytes.len().min(CHUNK_BYTES)];
        let written = with_timeout(stall_timeout, sink.write(chunk)).await?;
        if written == 0 {
            return Err(PeerError::ClosedByPeer);
        }
        bytes = &bytes[written..];
        // Encrypting a large entry for each follower would otherwise occupy all threads, and delay
        // requests and heartbeats.
        if bytes.len() > CHUNK_BYTES {
            tokio::task::yield_now().await;
        }
    }
    Ok(())
}

async fn with_timeout<T>(
    stall_timeout: Duration,
    write: impl Future<Output = std::io::Result<T>>,
) -> Result<T, PeerError> {
    match tokio::time::timeout(stall_timeout, write).await {
        Ok(written) => written.map_err(PeerError::at(Step::Frames)),
        Err(_) => Err(PeerError::Stalled(stall_timeout)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn buffered_frames_end_before_an_invalid_length() {
        let mut reader = FrameReader::new(&b"\0\0\0\x01a\0\0\0\x01b\0\0\0\0"[..], 8);
        assert_eq!(reader.next().await.unwrap(), Some(Bytes::from("a")));
        assert_eq!(reader.next_buffered(), Some(Bytes::from("b")));
        assert_eq!(reader.next_buffered(), None);
        assert!(matches!(reader.next().await, Err(PeerError::FrameSize { .. })));
    }

    #[tokio::test]
    async fn large_frame_lets_other_tasks_run() {
        let other = tokio::spawn(async {});
        let mut frame = Some(Bytes::from(vec![0; 3 * CHUNK_BYTES]));
        let mut writer = FrameWriter::new(Vec::new(), Duration::from_secs(60));
        writer.write(|| frame.take()).await.unwrap();
        assert!(other.is_finished());
        assert_eq!(writer.sink.len(), LEN_BYTES + 3 * CHUNK_BYTES);
    }
}
