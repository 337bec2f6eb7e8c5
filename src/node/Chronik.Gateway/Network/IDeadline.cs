namespace Chronik.Gateway.Network;

/// <summary>Answers a request with what it has when its time is over.</summary>
internal interface IDeadline
{
    /// <summary>A timestamp of <see cref="GatewayServices.Time"/>.</summary>
    long DueAt { get; }

    /// <summary>Answers the request unless it was answered already. On the connection's thread.</summary>
    void Expire();
}
