using System.Net;
using System.Text;

namespace Chronik.ObjectStore.Tests;

/// <summary>A server with prepared answers.</summary>
internal sealed class FakeHttpServer : IDisposable
{
    private readonly HttpListener _listener = new();

    public FakeHttpServer(Func<HttpListenerContext, (int Status, string Body)> answer)
    {
        Address = new Uri($"http://localhost:{FreePort.Next()}/"); // Windows lets every user listen under this name.
        _listener.Prefixes.Add(Address.ToString());
        _listener.Start();
        _ = RunAsync(answer);
    }

    public Uri Address { get; }

    public void Dispose() => _listener.Close();

    private async Task RunAsync(Func<HttpListenerContext, (int Status, string Body)> answer)
    {
        while (_listener.IsListening)
        {
            HttpListenerContext context;
            try
            {
                context = await _listener.GetContextAsync();
            }
            catch (Exception e) when (e is HttpListenerException or ObjectDisposedException)
            {
                return;
            }

            try
            {
                await AnswerAsync(context, answer);
            }
            catch (Exception e) when (e is HttpListenerException or IOException)
            {
                context.Response.Abort(); // The client has left this connection, and its retry still needs an answer.
            }
        }
    }

    private static async Task AnswerAsync(HttpListenerContext context, Func<HttpListenerContext, (int Status, string Body)> answer)
    {
        await context.Request.InputStream.CopyToAsync(Stream.Null);
        (int status, string body) = answer(context);
        context.Response.StatusCode = status;
        if (context.Request.HttpMethod != "HEAD")
        {
            // Without a length, HttpListener sends chunks. It then ends an empty body twice, and the second end spoils the next response.
            byte[] bytes = Encoding.UTF8.GetBytes(body);
            context.Response.ContentLength64 = bytes.Length;
            if (bytes.Length > 0) await context.Response.OutputStream.WriteAsync(bytes);
        }

        context.Response.Close();
    }
}
