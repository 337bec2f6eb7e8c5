using Chronik.Protocol;

namespace Chronik.Gateway.Network;

/// <summary>Creates a response on the connection's thread, after the request was completed on another one.</summary>
internal interface IResponseSource
{
    /// <summary>The response, or the reason to close the connection. Both are null when the client expects no answer.</summary>
    (IResponseMessage? Response, string? CloseReason) MakeResponse();
}
