openapi: 3.0.3
info:
  title: Pando
  version: "2"
  description: |
    Keys, raw values, transactions, members, health and the caller's rights in Pando's v2 API. Every
    member serves this file at `/openapi.yaml`. The page reference/api.md of the manual has the details.

    Give a key without its leading slash, as in `app/db/host`. A client may send the other slashes
    as `%2F`. Later releases may add fields to a response.
  license: {name: Apache-2.0}
servers:
  - url: http://127.0.0.1:2379
security:
  - {}
  - password: []

paths:
  /v2/keys/{key}:
    parameters:
      - $ref: "#/components/parameters/key"
    get:
      operationId: getKey
      tags: [keys]
      summary: Read a key, list a directory, or wait for a change
      description: |
        To follow a key, repeat the request with `wait`. Set `waitIndex` to one more than the last
        event's `modifiedIndex`, or than a bookmark's `index`. After `errorCode` 401, read the key
        again, and continue after that response's `X-Etcd-Index`.
      parameters: &readParameters
        - $ref: "#/components/parameters/quorum"
        - $ref: "#/components/parameters/recursive"
        - name: sorted
          in: query
          description: List a directory in the order of its keys.
          schema: {type: boolean}
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/waitTimeout"
        - name: waitIndex
          in: query
          description: >-
            Wait for the first change at this index or later. An index from before the last 1,000 events gets
            error 401. With `waitTimeout`, the request waits instead if nothing has happened to its keys since.
          schema: {type: integer, format: int64}
        - name: stream
          in: query
          description: Keep waiting, and send each event as a line. Most generated clients cannot read a stream.
          schema: {type: boolean}
        - name: heartbeat
          in: query
          description: Send a bookmark when a stream has been silent for this many seconds.
          schema: {type: integer, minimum: 1}
        - name: only
          in: query
          description: Restrict a watch to these absolute paths. A trailing slash includes a path's subtree. A quorum read ignores them.
          schema: {type: array, items: {type: string}}
        - name: limit
          in: query
          description: List at most this many nodes.
          schema: {type: integer, minimum: 1}
        - name: after
          in: query
          description: List the children after this name, which is the previous page's `next`.
          schema: {type: string}
        - name: depth
          in: query
          description: List this many levels of a recursive read.
          schema: {type: integer, minimum: 1}
        - name: values
          in: query
          description: If false, omit the values.
          schema: {type: boolean}
        - name: excerpt
          in: query
          description: Return each value's size and this many bytes, in place of the value.
          schema: {type: integer, minimum: 1}
        - name: find
          in: query
          description: With `recursive`, list the nodes whose names contain this text.
          schema: {type: string}
        - name: findValue
          in: query
          description: With `recursive`, list the keys whose values contain this text.
          schema: {type: string}
        - name: countKeys
          in: query
          description: With `recursive`, count the keys instead of listing them.
          schema: {type: boolean}
        - name: hidden
          in: query
          description: Also list or watch names that begin with an underscore.
          schema: {type: boolean}
        - name: tag
          in: query
          description: Return the directory's tag, which changes with any node below the directory.
          schema: {type: boolean}
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/ifNoneMatch"
        - name: Last-Event-ID
          in: header
          description: Resume Server-Sent Events after this index.
          schema: {type: integer, format: int64}
      responses: &readResponses
        "200": {$ref: "#/components/responses/Read"}
        "304": {$ref: "#/components/responses/NotModified"}
        "404": {$ref: "#/components/responses/NotFound"}
        4XX: {$ref: "#/components/responses/Refused"}
        5XX: {$ref: "#/components/responses/Failed"}
    head:
      operationId: headKey
      tags: [keys]
      summary: Get the headers of a read
      parameters:
        - $ref: "#/components/parameters/quorum"
      responses: &headResponses
        "200": {description: The key exists.}
        "404": {description: The key does not exist.}
        default: {description: The status is the same as for a GET.}
    put:
      operationId: setKey
      tags: [keys]
      summary: Set a key, compare and swap, or create a directory
      parameters:
        - $ref: "#/components/parameters/prevValue"
        - $ref: "#/components/parameters/prevIndex"
        - $ref: "#/components/parameters/prevExist"
        - name: refresh
          in: query
          description: Change only the TTL, and wake no watcher.
          schema: {type: boolean}
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
      requestBody: {$ref: "#/components/requestBodies/KeyForm"}
      responses: &putResponses
        "200": {$ref: "#/components/responses/Changed"}
        "201": {$ref: "#/components/responses/Changed"}
        "404": {$ref: "#/components/responses/NotFound"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        4XX: {$ref: "#/components/responses/Refused"}
        5XX: {$ref: "#/components/responses/Failed"}
    post:
      operationId: createInOrder
      tags: [keys]
      summary: Create a key in a directory, with a name that sorts after the earlier names
      requestBody: {$ref: "#/components/requestBodies/KeyForm"}
      responses:
        "201": {$ref: "#/components/responses/Changed"}
        4XX: {$ref: "#/components/responses/Refused"}
        5XX: {$ref: "#/components/responses/Failed"}
    delete:
      operationId: deleteKey
      tags: [keys]
      summary: Delete a key or a directory
      parameters:
        - name: dir
          in: query
          description: Allow the deletion of an empty directory.
          schema: {type: boolean}
        - $ref: "#/components/parameters/recursive"
        - $ref: "#/components/parameters/prevValue"
        - $ref: "#/components/parameters/prevIndex"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
      responses: &deleteResponses
        "200": {$ref: "#/components/responses/Changed"}
        "404": {$ref: "#/components/responses/NotFound"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        4XX: {$ref: "#/components/responses/Refused"}
        5XX: {$ref: "#/components/responses/Failed"}

  /v2/keys:
    get:
      operationId: getRoot
      tags: [keys]
      summary: List or watch the root directory
      parameters: *readParameters
      responses: *readResponses

  /v2/raw/{key}:
    parameters:
      - $ref: "#/components/parameters/key"
    get:
      operationId: getValue
      tags: [raw]
      summary: Read a value without JSON
      description: With `wait`, the request waits until the key exists, or until its tag differs from `If-None-Match`.
      parameters:
        - $ref: "#/components/parameters/quorum"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/waitTimeout"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
      responses:
        "200":
          description: The bytes of the value.
          headers:
            ETag: {$ref: "#/components/headers/ETag"}
            X-Etcd-Index: {$ref: "#/components/headers/Index"}
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        "304": {$ref: "#/components/responses/NotModified"}
        "404": {$ref: "#/components/responses/NotFound"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        4XX: {$ref: "#/components/responses/Refused"}
        5XX: {$ref: "#/components/responses/Failed"}
    head:
      operationId: headValue
      tags: [raw]
      summary: Get a value's ETag and Content-Length
      parameters:
        - $ref: "#/components/parameters/quorum"
      responses: *headResponses
    put:
      operationId: setValue
      tags: [raw]
      summary: Store the body as a value
      parameters:
        - name: ttl
          in: query
          description: The key expires after this many seconds.
          schema: {type: integer, format: int64}
        - $ref: "#/components/parameters/prevValue"
        - $ref: "#/components/parameters/prevIndex"
        - $ref: "#/components/parameters/prevExist"
        - $ref: "#/components/parameters/noValueOnSuccess"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
      requestBody:
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses: *putResponses
    delete:
      operationId: deleteValue
      tags: [raw]
      summary: Delete a key
      description: A deletion refuses `prevExist=false` and `prevIndex=0`.
      parameters:
        - $ref: "#/components/parameters/prevValue"
        - $ref: "#/components/parameters/prevIndex"
        - $ref: "#/components/parameters/prevExist"
        - $ref: "#/components/parameters/noValueOnSuccess"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
      responses: *deleteResponses

  /v2/txn:
    post:
      operationId: transact
      tags: [transactions]
      summary: Apply all of several operations, or none
      parameters:
        - $ref: "#/components/parameters/encoding"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Transaction"}
      responses:
        "200":
          description: All operations were applied.
          headers:
            X-Etcd-Index: {$ref: "#/components/headers/Index"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/TransactionResult"}
        "404": {$ref: "#/components/responses/NotFound"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        4XX: {$ref: "#/components/responses/Refused"}
        5XX: {$ref: "#/components/responses/Failed"}

  /v2/members:
    get:
      operationId: listMembers
      tags: [members]
      summary: List the members
      responses:
        "200":
          description: All members.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MemberList"}
        "503": {$ref: "#/components/responses/MemberFailed"}
    post:
      operationId: addMember
      tags: [members]
      summary: Add a member
      requestBody: {$ref: "#/components/requestBodies/MemberChange"}
      responses:
        "201": {$ref: "#/components/responses/OneMember"}
        4XX: {$ref: "#/components/responses/MemberRefused"}
        5XX: {$ref: "#/components/responses/MemberFailed"}

  /v2/members/leader:
    get:
      operationId: getLeader
      tags: [members]
      summary: Get the leader
      responses:
        "200": {$ref: "#/components/responses/OneMember"}
        "503": {$ref: "#/components/responses/MemberFailed"}

  /v2/members/{id}:
    parameters:
      - name: id
        in: path
        required: true
        description: The member's ID, in hexadecimal.
        schema: {type: string}
    put:
      operationId: updateMember
      tags: [members]
      summary: Change a member's peer URLs
      requestBody: {$ref: "#/components/requestBodies/MemberChange"}
      responses: &memberResponses
        "204": {description: The change was applied.}
        4XX: {$ref: "#/components/responses/MemberRefused"}
        5XX: {$ref: "#/components/responses/MemberFailed"}
    delete:
      operationId: removeMember
      tags: [members]
      summary: Remove a member
      responses: *memberResponses

  /v2/auth/self:
    get:
      operationId: getCaller
      tags: [auth]
      summary: Get your own name and roles
      responses:
        "200":
          description: The caller. Without a password, the roles include `guest`, if it exists.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Caller"}
        "401":
          description: The name or the password is wrong.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MemberError"}
        5XX: {$ref: "#/components/responses/MemberFailed"}

  /health:
    get:
      operationId: getHealth
      tags: [health]
      summary: Check that this member can read and write
      description: 'As in etcd, the body is JSON with the type text/plain, such as `{"health": "true"}`.'
      parameters:
        - name: exclude
          in: query
          description: Ignore these alarms.
          schema: {type: array, items: {type: string, enum: [NOSPACE, CORRUPT]}}
        - name: serializable
          in: query
          description: Do not require a leader.
          schema: {type: boolean}
      responses: &probeResponses
        "200": {$ref: "#/components/responses/Healthy"}
        "503": {$ref: "#/components/responses/Unhealthy"}

  /livez:
    get:
      operationId: getLiveness
      tags: [health]
      summary: Check that this member is running
      parameters: &probeParameters
        - name: exclude
          in: query
          description: Skip the checks with these names.
          schema: {type: array, items: {type: string}}
        - name: verbose
          in: query
          description: If this parameter is present, the response lists each check.
          schema: {type: boolean}
      responses: *probeResponses

  /readyz:
    get:
      operationId: getReadiness
      tags: [health]
      summary: Check that this member is ready for clients
      parameters: *probeParameters
      responses: *probeResponses

components:
  securitySchemes:
    password: {type: http, scheme: basic}

  parameters:
    key:
      name: key
      in: path
      required: true
      description: The key's path, without the leading slash.
      schema: {type: string}
      example: app/db/host
    quorum:
      name: quorum
      in: query
      description: Make the read linearizable. Otherwise the result may be stale.
      schema: {type: boolean}
    recursive:
      name: recursive
      in: query
      description: Include everything below a directory.
      schema: {type: boolean}
    wait:
      name: wait
      in: query
      description: Wait for a change.
      schema: {type: boolean}
    waitTimeout:
      name: waitTimeout
      in: query
      description: Stop waiting after this many seconds.
      schema: {type: integer, minimum: 0}
    encoding:
      name: encoding
      in: query
      description: Return keys and values that are not UTF-8 as `key64` and `value64`.
      schema: {type: string, enum: [base64]}
    prevValue:
      name: prevValue
      in: query
      description: Write only if the key has this value.
      schema: {type: string, minLength: 1}
    prevIndex:
      name: prevIndex
      in: query
      description: Write only if the key has this `modifiedIndex`.
      schema: {type: integer, format: int64, minimum: 1}
    prevExist:
      name: prevExist
      in: query
      description: Write only if the key exists (true) or does not exist (false).
      schema: {type: boolean}
    noValueOnSuccess:
      name: noValueOnSuccess
      in: query
      description: Omit the values from the response.
      schema: {type: boolean}
    ifMatch:
      name: If-Match
      in: header
      description: The key must have this tag, which is its `modifiedIndex` in quotes. `*` matches any key that exists.
      schema: {type: string}
    ifNoneMatch:
      name: If-None-Match
      in: header
      description: If the key has this tag, a read gets 304 and a write gets 412.
      schema: {type: string}

  headers:
    Index:
      description: The store's index at the time of the response.
      required: true
      schema: {type: integer, format: int64}
    ETag:
      description: The tag for `If-Match` and `If-None-Match`. A plain request of /v2/keys gets no tag.
      schema: {type: string}

  requestBodies:
    KeyForm:
      content:
        application/x-www-form-urlencoded:
          schema:
            type: object
            properties:
              value: {type: string}
              ttl: {type: integer, format: int64, description: The node expires after this many seconds.}
              dir: {type: boolean, description: Create a directory.}
    MemberChange:
      required: true
      content:
        application/json:
          schema:
            type: object
            required: [peerURLs]
            properties:
              peerURLs: {type: array, items: {type: string}}

  responses:
    Read:
      description: The node, the awaited change, or a bookmark if `waitTimeout` has passed.
      headers:
        ETag: {$ref: "#/components/headers/ETag"}
        X-Etcd-Index: {$ref: "#/components/headers/Index"}
      # A watch with "Accept: text/event-stream" gets Server-Sent Events. That type is not listed,
      # because generated clients would ask for it and then wait forever for the end of the body.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Event"}
    Changed:
      description: The write was applied. The status is 201 if the write created the node.
      headers:
        ETag: {$ref: "#/components/headers/ETag"}
        X-Etcd-Index: {$ref: "#/components/headers/Index"}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Event"}
    NotModified:
      description: The key still has the tag in `If-None-Match`.
    NotFound:
      description: The key does not exist (error 100).
      content: &keyError
        application/json:
          schema: {$ref: "#/components/schemas/KeyError"}
    ConditionFailed:
      description: A condition does not hold, and nothing was changed.
      content: *keyError
    Refused:
      description: The request is invalid (400), lacks a permission (401), or does not suit the node or the quota (403).
      content: *keyError
    Failed:
      description: With 503, the request was not applied. With 500, the outcome is unknown.
      content: *keyError
    OneMember:
      description: The member.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Member"}
    MemberRefused:
      description: The request is invalid (400), needs root (401), names an unknown or removed member (404, 410), or conflicts with the cluster's state (409).
      content: &memberError
        application/json:
          schema: {$ref: "#/components/schemas/MemberError"}
    MemberFailed:
      description: With 503, the member cannot serve the request now. With 500, the outcome is unknown.
      content: *memberError
    Healthy:
      description: All checks have passed.
      content: &text
        text/plain:
          schema: {type: string}
    Unhealthy:
      description: A check has failed.
      content: *text

  schemas:
    Action:
      type: string
      enum: [get, set, create, update, delete, expire, compareAndSwap, compareAndDelete, bookmark]
    Event:
      type: object
      required: [action]
      properties:
        action: {$ref: "#/components/schemas/Action"}
        node: {$ref: "#/components/schemas/Node"}
        prevNode: {$ref: "#/components/schemas/Node"}
        index: {type: integer, format: int64, description: "The index that a watch has reached. A bookmark has this field in place of `node`."}
    Node:
      type: object
      description: A key or a directory. The root has no key and no indexes.
      properties:
        key: {type: string}
        key64: {type: string, format: byte}
        value: {type: string}
        value64: {type: string, format: byte}
        dir: {type: boolean}
        nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}
        expiration: {type: string, format: date-time}
        ttl: {type: integer, format: int64, description: The remaining seconds.}
        modifiedIndex: {type: integer, format: int64}
        createdIndex: {type: integer, format: int64}
        tag: {type: string, description: The tag of a directory.}
        count: {type: integer, description: The number of children of a directory that is not listed.}
        keys: {type: integer, description: The result of `countKeys`.}
        next: {type: string, description: The value of `after` for the next page.}
        partial: {type: boolean, description: The list is a later page or the result of a search.}
        excerpt: {type: string, description: A part of the value.}
        offset: {type: integer, description: The byte at which the excerpt starts.}
        size: {type: integer, description: The length of the whole value in bytes.}
    KeyError:
      type: object
      required: [errorCode, message, index]
      properties:
        errorCode: {type: integer}
        message: {type: string}
        cause: {type: string}
        index: {type: integer, format: int64}
        op: {type: integer, description: "The position of a transaction's failed operation, counted from 0."}
    Transaction:
      type: object
      required: [ops]
      properties:
        ops: {type: array, minItems: 1, items: {$ref: "#/components/schemas/Operation"}}
    Operation:
      type: object
      description: A request of /v2/keys. Give `key` or `key64`. Omit unused fields, because null is refused.
      required: [method]
      properties:
        method: {type: string, enum: [GET, PUT, POST, DELETE]}
        key: {type: string}
        key64: {type: string, description: The key in base64.}
        value: {type: string}
        value64: {type: string, description: The value in base64.}
        dir: {type: boolean}
        ttl: {type: integer, format: int64}
        refresh: {type: boolean}
        recursive: {type: boolean}
        prevValue: {type: string}
        prevIndex: {type: integer, format: int64, minimum: 1}
        prevExist: {type: boolean}
        prevTag: {type: string, description: The directory of a GET or a recursive DELETE must have this tag.}
    TransactionResult:
      type: object
      required: [action, results]
      properties:
        action: {type: string, enum: [txn]}
        results: {type: array, items: {$ref: "#/components/schemas/OperationResult"}}
    OperationResult:
      type: object
      description: The operation's event, or the error of a GET that found no key.
      properties:
        action: {$ref: "#/components/schemas/Action"}
        node: {$ref: "#/components/schemas/Node"}
        prevNode: {$ref: "#/components/schemas/Node"}
        errorCode: {type: integer}
        message: {type: string}
        cause: {type: string}
        index: {type: integer, format: int64}
    Caller:
      type: object
      required: [enabled, user, roles]
      properties:
        enabled: {type: boolean, description: Whether the v2 API has authentication turned on.}
        user: {type: string, description: "The name is empty for a guest, and while authentication is off."}
        roles: {type: array, items: {$ref: "#/components/schemas/Role"}}
    Role:
      type: object
      required: [role, permissions]
      properties:
        role: {type: string}
        permissions:
          type: object
          properties:
            kv:
              type: object
              properties:
                read: {type: array, nullable: true, items: {type: string}}
                write: {type: array, nullable: true, items: {type: string}}
    Member:
      type: object
      required: [id, name, peerURLs, clientURLs]
      properties:
        id: {type: string}
        name: {type: string, description: The name is empty until the member has started.}
        peerURLs: {type: array, items: {type: string}}
        clientURLs: {type: array, items: {type: string}}
        role: {type: string, description: A member without a vote is a `replica` or a `standby`.}
        site: {type: string}
    MemberList:
      type: object
      required: [members]
      properties:
        members: {type: array, items: {$ref: "#/components/schemas/Member"}}
    MemberError:
      type: object
      required: [message]
      properties:
        message: {type: string}
