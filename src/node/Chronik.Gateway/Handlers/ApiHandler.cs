using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Gateway.Access;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.FatalAnswers;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Gateway.Handlers;

/// <summary>Serves one API of Kafka's protocol. One instance serves all connections.</summary>
internal abstract class ApiHandler(GatewayServices services, ApiKey key)
{
    /// <summary>Kafka's value for a response's authorized operations if the client did not ask for them.</summary>
    protected const int OperationsOmitted = int.MinValue;

    public ApiKey Key { get; } = key;

    /// <summary>Kafka 4.3's lowest version, unless a handler overrides it.</summary>
    public virtual short MinVersion => ApiCatalog.Get(Key).MinServedVersion;

    public virtual short MaxVersion => ApiCatalog.Get(Key).MaxVersion;

    public virtual short MinAdvertisedVersion => MinVersion;

    /// <summary>False for an API of Chronik's own: Kafka's clients have no use for it.</summary>
    public virtual bool IsAdvertised => true;

    protected GatewayServices Services { get; } = services;

    public bool Serves(short version) => version >= MinVersion && version <= MaxVersion;

    /// <summary>
    /// An error message for the responses of which clients show only the message; null if they have their own text for the error.
    /// </summary>
    protected static string? TextOf(KafkaError error) =>
        error == KafkaError.ClusterAuthorizationFailed ? "Cluster authorization failed." : null;

    /// <summary>The operations that a client may carry out on a resource (KIP-430).</summary>
    protected int OperationsOf(Request request, in AclResource resource) =>
        Services.Access.OperationsOf(request.Connection.Client, resource.Type, resource.Name);

    /// <summary>The operations that a client may carry out on the cluster; none for a client that may not even see it.</summary>
    protected int ClusterOperationsOf(Request request) =>
        MayDescribe(request, AclResource.Cluster, isAudited: true) ? OperationsOf(request, AclResource.Cluster) : 0;

    /// <summary>Whether a client may see a resource. Lists leave out the other resources without an error.</summary>
    protected bool MayDescribe(Request request, in AclResource resource, bool isAudited = false) =>
        Services.Access.Allows(request.Connection.Client, AclOperation.Describe, resource.Type, resource.Name, isAudited);

    /// <summary>
    /// Starts to serve a request, on its connection's thread. Must not block. Completes the request exactly once, now or later.
    /// Does nothing else if <see cref="Request.TryStart"/> returns null.
    /// </summary>
    /// <exception cref="ProtocolException">The request is malformed; its connection will be closed.</exception>
    public abstract void Handle(Request request);
}

/// <summary>Checks the client's permissions before it serves a request.</summary>
internal abstract class AuthorizingHandler<TRequest, TResponse>(GatewayServices services, ApiKey key) : ApiHandler(services, key)
    where TRequest : class, IRequestMessage<TResponse>, IMessage<TRequest>
    where TResponse : class, IResponseMessage
{
    public sealed override void Handle(Request request)
    {
        if (request.TryStart<TRequest>() is not { } body) return;
        RequestAccess<TResponse>? access = null;
        if (Services.Access.IsUsed)
        {
            access = new RequestAccess<TResponse>(Services.Access, Services.Node.Metadata, request.Connection.Client, request.Version);
            Authorize(body, access);
            if (!access.IsDecided) throw new InvalidOperationException($"{Key} does not say which permissions a request needs");
        }

        Serve(body, request, access);
    }

    /// <summary>Says which permissions the request needs. Not called while ACLs are not checked.</summary>
    protected abstract void Authorize(TRequest body, RequestAccess<TResponse> access);

    /// <summary>Serves the part of the request that is allowed.</summary>
    /// <param name="body">The request.</param>
    /// <param name="request">Is completed exactly once, now or later.</param>
    /// <param name="access">What <see cref="Authorize"/> has found out; null while ACLs are not checked.</param>
    protected abstract void Serve(TRequest body, Request request, RequestAccess<TResponse>? access);
}

/// <summary>Serves an API whose response is a value or a task.</summary>
internal abstract class ApiHandler<TRequest, TResponse>(GatewayServices services, ApiKey key)
    : AuthorizingHandler<TRequest, TResponse>(services, key)
    where TRequest : class, IRequestMessage<TResponse>, IMessage<TRequest>
    where TResponse : class, IResponseMessage
{
    protected sealed override void Serve(TRequest body, Request request, RequestAccess<TResponse>? access)
    {
        if (access is not null && (access.Answer is not null || access.Refusal != KafkaError.None || access.IsEmpty))
        {
            // The handler has nothing to do.
            TResponse? refusal = access.Answer ?? Failure(body, request, access.Refusal);
            bool isWholeRequestRefused = access.Refusal != KafkaError.None;
            Finish(refusal, request, isWholeRequestRefused ? null : access);
            return;
        }

        ValueTask<TResponse> answer;
        try
        {
            answer = HandleAsync(body, request);
        }
        catch (Exception e)
        {
            Fail(body, request, access, e);
            return;
        }

        if (!answer.IsCompletedSuccessfully)
        {
            _ = CompleteLaterAsync(answer, body, request, access);
            return;
        }

        TResponse response = answer.Result;
        if (FatalAnswer.Find(body, response) is { } fatal) request.LogFatal(fatal);
        Finish(response, request, access);
    }

    /// <summary>The memory that the body points into stays valid until the task completes.</summary>
    protected abstract ValueTask<TResponse> HandleAsync(TRequest body, Request request);

    /// <summary>
    /// The response with an error for everything in the request; null when the API has no such response. Also called with
    /// <c>KafkaError.None</c> if the ACLs have removed all items of the request: the refused items are then added to the empty response.
    /// </summary>
    protected abstract TResponse? Failure(TRequest body, Request request, KafkaError error);

    /// <summary>The refusal of a request whose answer would be too large. Override it if the response has a field for the reason.</summary>
    protected virtual TResponse? TooLarge(TRequest body, Request request, string reason) =>
        Failure(body, request, KafkaError.InvalidRequest);

    private static void Finish(TResponse? answer, Request request, RequestAccess<TResponse>? access)
    {
        if (answer is null)
        {
            request.Close("the request failed");
            return;
        }

        access?.ApplyAmendments(answer);
        request.Complete(answer);
    }

    private async Task CompleteLaterAsync(ValueTask<TResponse> answer, TRequest body, Request request, RequestAccess<TResponse>? access)
    {
        TResponse response;
        try
        {
            response = await answer.ConfigureAwait(false);
            if (FatalAnswer.Find(body, response) is { } fatal) request.LogFatal(fatal);
            access?.ApplyAmendments(response);
        }
        catch (Exception e)
        {
            Fail(body, request, access, e);
            return;
        }

        request.Complete(response);
    }

    private void Fail(TRequest body, Request request, RequestAccess<TResponse>? access, Exception e)
    {
        if (e is OperationCanceledException && request.AnswerMemory.IsDisposed)
        {
            request.Close("the client is gone");
            return;
        }

        if (e is AnswerTooLargeException)
        {
            Log.AnswerTooLarge(Services.Log, Key, request.Connection.Remote, e.Message);
            Finish(TooLarge(body, request, e.Message), request, access);
            return;
        }

        KafkaError error = e switch
        {
            TimeoutException or AskTimeoutException => KafkaError.RequestTimedOut,
            MetadataAppendException refused => refused.Error,
            _ => KafkaError.UnknownServerError,
        };
        Log.HandlerFailed(Services.Log, e, Key, request.Version);
        Services.Metrics.CountError("handler");
        Finish(Failure(body, request, error), request, access);
    }
}
