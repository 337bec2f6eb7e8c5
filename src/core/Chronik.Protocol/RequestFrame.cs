namespace Chronik.Protocol;

/// <summary>Writes the frames that a client sends: length, header, body.</summary>
internal static class RequestFrame
{
    /// <summary>The writer becomes the owner of the request's records.</summary>
    /// <param name="writer">Must be empty.</param>
    /// <param name="correlationId">The response repeats it.</param>
    /// <exception cref="ProtocolException">The body cannot be written in this version.</exception>
    public static void Write(KafkaWriter writer, IRequestMessage request, short version, int correlationId, string clientId)
    {
        int start = writer.BeginFrame();
        writer.WriteInt16((short)request.ApiKey);
        writer.WriteInt16(version);
        writer.WriteInt32(correlationId);
        writer.WriteNullableString(clientId, flexible: false, nullable: true, "ClientId");
        if (ApiCatalog.Get(request.ApiKey).RequestHeaderVersion(version) > 1) writer.WriteUnsignedVarint(0); // No tagged fields.
        request.Write(writer, version);
        writer.EndFrame(start);
    }
}
