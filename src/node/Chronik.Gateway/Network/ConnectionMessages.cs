using Akka.Event;

namespace Chronik.Gateway.Network;

/// <summary>A message that the connection actor runs.</summary>
internal interface IConnectionWork
{
    void Run();
}

/// <summary>The connection was aborted: stop at once.</summary>
internal sealed class ConnectionAborted : IDeadLetterSuppression
{
    public static readonly ConnectionAborted Instance = new();
}

/// <summary>Requests wait for answer memory. Repeated as long as they do.</summary>
internal sealed class AnswerMemoryIsShort : IDeadLetterSuppression
{
    public static readonly AnswerMemoryIsShort Instance = new();
}

internal sealed class InputEnded : IDeadLetterSuppression
{
    /// <summary>The client closed its side between two requests. Its earlier requests are still answered.</summary>
    public static readonly InputEnded Orderly = new();

    /// <summary>The connection broke, or the broker closed it because of invalid input.</summary>
    public static readonly InputEnded Broken = new();
}
