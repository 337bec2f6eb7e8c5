using Chronik.Admin;
using Chronik.Broker.Controller;
using Chronik.Client;
using Chronik.Model;
using Chronik.Schemas;

namespace Chronik.WebConsole;

/// <summary>The API refuses a request. The message says why, and what to do.</summary>
/// <param name="status">The HTTP status.</param>
/// <param name="error">Kafka's error for the same case, if there is one.</param>
internal sealed class ApiException(int status, string message, KafkaError error = KafkaError.None) : Exception(message)
{
    public int Status => status;

    public OperationAnswer Answer => new(false, error == KafkaError.None ? null : $"{error}", Message);

    public static ApiException BadRequest(string message) => new(StatusCodes.Status400BadRequest, message);

    /// <summary>The refusal for a failure; null if the failure is a mistake in this program.</summary>
    public static ApiException? Of(Exception failure) => failure switch
    {
        ApiException refusal => refusal,
        ClientException { IsTemporary: true } or ConnectionLostException or TimeoutException or MetadataAppendException
            or Akka.Actor.AskTimeoutException => new(StatusCodes.Status503ServiceUnavailable, failure.Message),
        ClientException client => new(StatusOf(client.Error), client.Message, client.Error),
        RegistryException { Status: StatusCodes.Status404NotFound } => new(StatusCodes.Status404NotFound, failure.Message),
        RegistryException => new(StatusCodes.Status503ServiceUnavailable, failure.Message),
        SchemaException or Protocol.ProtocolException => BadRequest(failure.Message),
        BadHttpRequestException bad => new(bad.StatusCode, bad.Message),
        _ => null,
    };

    private static int StatusOf(KafkaError error) => error switch
    {
        KafkaError.TopicAuthorizationFailed or KafkaError.GroupAuthorizationFailed or KafkaError.ClusterAuthorizationFailed =>
            StatusCodes.Status403Forbidden,
        KafkaError.UnknownTopicOrPartition or KafkaError.GroupIdNotFound or KafkaError.BrokerIdNotRegistered =>
            StatusCodes.Status404NotFound,
        KafkaError.TopicAlreadyExists or KafkaError.NonEmptyGroup or KafkaError.UnknownMemberId or KafkaError.PolicyViolation =>
            StatusCodes.Status409Conflict,
        KafkaError.ThrottlingQuotaExceeded => StatusCodes.Status429TooManyRequests,
        _ => error.IsRetriable() ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status400BadRequest,
    };
}
