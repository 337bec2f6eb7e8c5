using Chronik.Protocol;

namespace Chronik.Gateway;

/// <summary>Passed to <see cref="GatewayServices.Answered"/> for each answered request.</summary>
/// <param name="Api">The API key as the client sent it; may be a number that no API has.</param>
/// <param name="ClientId">Empty when the client sent none.</param>
/// <param name="Response">Valid during the call only; null when the request has no response.</param>
/// <param name="CloseReason">Why the connection is closed instead of answered; null when it stays open.</param>
internal readonly record struct AnsweredRequest(
    ApiKey Api, short Version, string ClientId, IResponseMessage? Response, string? CloseReason);
