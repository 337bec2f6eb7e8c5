using System.Net;
using Microsoft.Extensions.Logging;

namespace Chronik.Gateway.Diagnostics;

internal static partial class Log
{
    [LoggerMessage(Level = LogLevel.Error, Message = "closing {Remote}: its connection failed")]
    public static partial void Failed(ILogger log, Exception e, EndPoint? remote);

    [LoggerMessage(Level = LogLevel.Warning, Message = "closing {Remote}: API {Key} version {Version} is not served")]
    public static partial void NotServed(ILogger log, EndPoint? remote, short key, short version);

    [LoggerMessage(Level = LogLevel.Warning, Message = "closing {Remote}: malformed request (API {Key} version {Version}): {What}")]
    public static partial void Malformed(ILogger log, EndPoint? remote, short key, short version, string what);

    [LoggerMessage(Level = LogLevel.Error, Message = "API {Api} version {Version} failed")]
    public static partial void HandlerFailed(ILogger log, Exception e, Protocol.ApiKey api, short version);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "closing {Remote}: {Most} connections are open, all that {Key} = {Limit} allows; said once a minute")]
    public static partial void TooManyConnections(ILogger log, EndPoint? remote, int most, string key, long limit);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "closing {Remote}: its address has {Most} connections, all that max.connections.per.ip allows; "
            + "said once a minute for all addresses")]
    public static partial void TooManyOfAddress(ILogger log, EndPoint? remote, int most);

    [LoggerMessage(Level = LogLevel.Warning, Message = "requests cannot be forwarded to broker {Broker}: {Reason}")]
    public static partial void NotForwarded(ILogger log, Model.NodeId broker, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "metrics of clients are lost, because {Collector} does not take them: {Reason}; said once a minute")]
    public static partial void MetricsNotPassedOn(ILogger log, string collector, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "closing {Remote}: {What}")]
    public static partial void Foreign(ILogger log, EndPoint? remote, string what);

    [LoggerMessage(Level = LogLevel.Warning, Message = "closing {Remote}: a request of {Size} bytes is not between 8 and {Key} = {Limit}")]
    public static partial void WrongSize(ILogger log, EndPoint? remote, int size, string key, int limit);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "closing {Remote}: it has read nothing for {Limit} while others wait for the {Bytes} bytes of the account answers")]
    public static partial void NotReading(ILogger log, EndPoint? remote, TimeSpan limit, long bytes);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "closing {Remote}: its large {Api} has run for {Limit} while others wait for the {Bytes} bytes of the account answers")]
    public static partial void LongJoin(ILogger log, EndPoint? remote, Protocol.ApiKey api, TimeSpan limit, long bytes);

    [LoggerMessage(Level = LogLevel.Warning, Message = "refusing {Api} of {Remote}: {Reason}")]
    public static partial void AnswerTooLarge(ILogger log, Protocol.ApiKey api, EndPoint? remote, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "closing {Remote}: its request has been arriving for longer than {Limit} while others wait for memory ({Key} = {Bytes})")]
    public static partial void TooSlow(ILogger log, EndPoint? remote, TimeSpan limit, string key, long bytes);
}
