namespace Chronik.Protocol.Compression;

/// <summary>The codec of a batch: bits 0 to 2 of its attributes.</summary>
internal enum CompressionType
{
    None = 0,

    Gzip = 1,

    /// <summary>Raw, or in the framing of Java's snappy library.</summary>
    Snappy = 2,

    /// <summary>In the LZ4 frame format.</summary>
    Lz4 = 3,

    /// <summary>Only since Produce 7 and Fetch 10 (KIP-110).</summary>
    Zstd = 4,
}
