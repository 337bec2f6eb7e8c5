using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using Chronik.Gateway;
using Chronik.Model;

namespace Chronik.Testing;

/// <summary>Stores the last 10,000 requests of a broker. Thread-safe.</summary>
internal sealed class RequestLog
{
    private const int Capacity = 10_000;

    // For each type of Kafka's messages: its error code, and the properties whose values may contain further error codes.
    private static readonly ConcurrentDictionary<Type, (PropertyInfo? Error, PropertyInfo[] Inner)> Shapes = new();

    private readonly Queue<BrokerRequest> _requests = new();

    public IReadOnlyList<BrokerRequest> All
    {
        get { lock (_requests) return [.. _requests]; }
    }

    public void Add(AnsweredRequest request, bool isDropped)
    {
        List<string> errors = [];
        if (request.Response is { } response) CollectErrors(response, errors);
        if (request.CloseReason is { } reason) errors.Add($"connection closed, {reason}");
        if (isDropped) errors.Add("answer dropped");
        BrokerRequest seen = new(request.Api.ToString(), request.Version, request.ClientId, errors);
        lock (_requests)
        {
            if (_requests.Count == Capacity) _requests.Dequeue();
            _requests.Enqueue(seen);
        }
    }

    private static void CollectErrors(object message, List<string> errors)
    {
        (PropertyInfo? error, PropertyInfo[] inner) = Shapes.GetOrAdd(message.GetType(), ShapeOf);
        if (error?.GetValue(message) is short code && code != 0)
        {
            string name = ((KafkaError)code).ToString();
            if (!errors.Contains(name)) errors.Add(name);
        }

        foreach (PropertyInfo property in inner)
        {
            switch (property.GetValue(message))
            {
                case IEnumerable items:
                    foreach (object item in items) CollectErrors(item, errors);
                    break;
                case { } item:
                    CollectErrors(item, errors);
                    break;
            }
        }
    }

    private static (PropertyInfo? Error, PropertyInfo[] Inner) ShapeOf(Type type)
    {
        PropertyInfo[] all = type.GetProperties(BindingFlags.Public | BindingFlags.Instance);
        return (
            all.FirstOrDefault(property => property.Name == "ErrorCode" && property.PropertyType == typeof(short)),
            [.. all.Where(property => IsMessage(property.PropertyType))]);
    }

    private static bool IsMessage(Type type) =>
        type.IsGenericType ? type.GetGenericArguments() is [var item] && IsMessage(item) : type.Namespace == "Chronik.Protocol.Messages";
}
