namespace Chronik.Broker.Controller;

/// <summary>A message between nodes. <see cref="RpcTable"/> lists it, and <see cref="RpcSerializer"/> writes it as JSON.</summary>
internal interface IRpcMessage;
