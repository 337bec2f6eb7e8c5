using System.Diagnostics;
using System.Text;

namespace Chronik.Benchmarks;

/// <summary>Sends a step <c>METHOD PATH [JSON]</c>. A path that begins with <c>registry/</c> goes to the schema registry.</summary>
internal sealed class HttpCalls(Target target) : IDisposable
{
    private const string Registry = "registry";

    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false })
    {
        DefaultRequestHeaders =
        {
            Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{target.User}:{target.Password}"))),
        },
    };

    public async Task<Answer> CallAsync(string call)
    {
        string[] words = call.Split(' ', 3);
        string portAndPath = words[1].StartsWith(Registry, StringComparison.Ordinal)
            ? target.Values[Registry] + words[1][Registry.Length..] : target.Values["http"] + words[1];
        using HttpRequestMessage request = new(new HttpMethod(words[0]), $"http://{Target.Host}:{portAndPath}");
        request.Headers.Add("Confluent-Accept-Unknown-Properties", "true"); // As today's clients, to get each schema's guid.
        if (words is [_, _, string body]) request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        long start = Stopwatch.GetTimestamp();
        using HttpResponseMessage response = await _client.SendAsync(request);
        TimeSpan time = Stopwatch.GetElapsedTime(start);
        string text = await response.Content.ReadAsStringAsync();
        return new Answer(time, response.IsSuccessStatusCode ? null : $"status {(int)response.StatusCode} {Answer.Start(text)}")
        {
            Fields = Answer.FieldsOf(text),
        };
    }

    public void Dispose() => _client.Dispose();
}
