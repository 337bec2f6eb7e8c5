using System.IO.Compression;

namespace Chronik.WebConsole;

/// <summary>Compresses answers for the callers that accept it.</summary>
internal static class Gzip
{
    public static bool IsAccepted(HttpRequest request) =>
        request.GetTypedHeaders().AcceptEncoding.Any(encoding => encoding.Value == "gzip" && encoding.Quality is null or > 0);

    public static byte[] Compress(byte[] plain, CompressionLevel level)
    {
        using MemoryStream packed = new();
        using (GZipStream gzip = new(packed, level, leaveOpen: true)) gzip.Write(plain);
        return packed.ToArray();
    }
}
