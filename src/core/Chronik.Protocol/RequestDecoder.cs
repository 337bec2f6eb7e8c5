using Chronik.Protocol.Messages;

namespace Chronik.Protocol;

/// <summary>Reads requests and responses whose API is known only at run time.</summary>
internal static class RequestDecoder
{
    /// <summary>Reads a request's header. The reader is then at the start of the body.</summary>
    /// <remarks>
    /// A version that is too new is not an error here: its header has the newest known form, so that ApiVersions can be answered (KIP-511).
    /// </remarks>
    /// <exception cref="ProtocolException">The API is unknown, or the bytes are not a header.</exception>
    public static RequestHeader ReadHeader(ref KafkaReader reader)
    {
        KafkaReader ahead = reader;
        short key = ahead.ReadInt16();
        short version = ahead.ReadInt16();
        ApiInfo api = ApiCatalog.Find(key) ?? throw ProtocolException.UnknownApi(key);
        return RequestHeader.Read(ref reader, api.RequestHeaderVersion(version));
    }

    /// <summary>Reads a request's body. The reader is then after the last field; Kafka ignores any bytes that follow.</summary>
    /// <exception cref="ProtocolException">The API or version is unknown, or the bytes are not such a request.</exception>
    public static IRequestMessage Decode(ApiKey key, short version, ref KafkaReader reader) =>
        MessageReader.ReadRequest(key, version, ref reader);

    /// <summary>Reads a response's header and body.</summary>
    /// <param name="frame">Without the frame's length prefix.</param>
    /// <exception cref="ProtocolException">The API or version is unknown, or the bytes are not such a response.</exception>
    public static IResponseMessage ReadResponse(
        ApiKey key, short version, ReadOnlyMemory<byte> frame, out int correlationId, int maxElements = KafkaReader.DefaultMaxElements)
    {
        KafkaReader reader = new(frame, maxElements);
        correlationId = reader.ReadInt32();
        if (ApiCatalog.Get(key).ResponseHeaderVersion(version) > 0) reader.SkipTags();
        return DecodeResponse(key, version, ref reader);
    }

    /// <summary>Reads a response's body, which must fill the rest of the frame.</summary>
    /// <exception cref="ProtocolException">The API or version is unknown, or the bytes are not such a response.</exception>
    public static IResponseMessage DecodeResponse(ApiKey key, short version, ref KafkaReader reader)
    {
        IResponseMessage response = MessageReader.ReadResponse(key, version, ref reader);
        reader.RequireEnd();
        return response;
    }
}
